apiVersion: v2
name: herald
description: Tells every machine of a fleet who the leader is, since when, and how sure that is.
type: application
version: 0.15.0
appVersion: 0.15.0
kubeVersion: '>=1.27.0-0'
