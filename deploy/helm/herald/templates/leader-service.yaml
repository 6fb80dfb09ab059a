{{- /* The pod of a proxy, with the `values` of leaderService. */}}
{{- define "herald.proxyPod" -}}
metadata:
  labels: {{- include "herald.selector" .root | nindent 4 }}
    app.kubernetes.io/component: leader
    {{- with .values.podLabels }}{{ include "herald.podLabels" . | nindent 4 }}{{ end }}
  {{- $checksum := dict "checksum/config" (include "herald.haproxy" .root | sha256sum) }}
  annotations: {{- merge $checksum (.values.podAnnotations | default dict) | toYaml | nindent 4 }}
spec:
  {{- include "herald.podOptions" . | nindent 2 }}
  automountServiceAccountToken: false
  # HAProxy's `grace`, and time for the calls in flight.
  terminationGracePeriodSeconds: 40
  containers:
    - name: haproxy
      image: {{ .values.image }}
      env:
        - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
      ports:
        - { name: callers, containerPort: 8080 }
        - { name: health, containerPort: 8404 }
      livenessProbe: { httpGet: { path: /livez, port: health } }
      # Each elector seems to lead until its first check.
      {{- $firstCheckSeconds := divf (include "herald.checkIntervalMs" .root) 1000 | ceil | int }}
      readinessProbe: { httpGet: { path: /readyz, port: health }, initialDelaySeconds: {{ $firstCheckSeconds }}, periodSeconds: 2 }
      resources: {{- toYaml .values.resources | nindent 8 }}
      securityContext: {{- include "herald.containerSecurity" .root | nindent 8 }}
        # The image's user `haproxy`, as a number.
        runAsUser: 99
      volumeMounts:
        - { name: config, mountPath: /usr/local/etc/haproxy, readOnly: true }
  volumes:
    - { name: config, configMap: { name: {{ .root.Release.Name }}-leader } }
{{- end }}

{{- /*
The size of a Deployment that has to stay for now. Helm would delete it as soon as it has created the DaemonSet, and callers would
have no proxy until those pods are ready. So the first upgrade that finds them ready deletes it.
*/}}
{{- define "herald.outgoingProxies" -}}
{{- if and .Release.IsUpgrade (include "herald.hasProxies" .) (not .Values.leaderService.replicas) }}
{{- $name := print .Release.Name "-leader" }}
{{- with lookup "apps/v1" "Deployment" .Release.Namespace $name }}
{{- $status := (lookup "apps/v1" "DaemonSet" $.Release.Namespace $name).status | default dict }}
{{- if lt (int $status.numberReady) (max 1 $status.desiredNumberScheduled) }}{{ .spec.replicas }}{{ end }}
{{- end }}
{{- end }}
{{- end }}

{{- if include "herald.hasProxies" . }}
{{- $name := printf "%s-leader" .Release.Name }}
{{- $values := .Values.leaderService }}
{{- $outgoing := include "herald.outgoingProxies" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "herald.labels" . | nindent 4 }}
data:
  haproxy.cfg: |
    {{- include "herald.haproxy" . | nindent 4 }}
{{- if not $values.replicas }}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ $name }}
  labels: {{- include "herald.labels" . | nindent 4 }}
spec:
  # Each proxy stays until its successor is ready. All change at once, so that they know of an added elector before it leads.
  updateStrategy:
    rollingUpdate: { maxSurge: 100%, maxUnavailable: 0 }
  selector:
    matchLabels: {{- include "herald.selector" . | nindent 6 }}
      app.kubernetes.io/component: leader
  {{- $tolerations := $values.tolerations | default (list (dict "operator" "Exists")) }}
  template: {{- dict "root" . "values" (set (deepCopy $values) "tolerations" $tolerations) | include "herald.proxyPod" | nindent 4 }}
{{- end }}
{{- with $values.replicas | default $outgoing }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "herald.labels" $ | nindent 4 }}
spec:
  replicas: {{ . }}
  strategy:
    rollingUpdate: { maxSurge: 100%, maxUnavailable: 0 }
  selector:
    matchLabels: {{- include "herald.selector" $ | nindent 6 }}
      app.kubernetes.io/component: leader
  template: {{- dict "root" $ "values" $values | include "herald.proxyPod" | nindent 4 }}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          # Pods that are being replaced do not count, or the new ones could end up on one machine.
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels: {{- include "herald.selector" $ | nindent 14 }}
              app.kubernetes.io/component: leader
{{- end }}
{{- if $values.replicas }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "herald.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "herald.selector" . | nindent 6 }}
      app.kubernetes.io/component: leader
{{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "herald.labels" . | nindent 4 }}
spec:
  {{- /*
  Callers use the proxy of their own machine, because one on a lost machine stays in the Service for most of a minute. `Local` drops
  the calls of a machine without a proxy, so it needs one on each.
  */}}
  {{- if not $values.replicas }}
  {{- if semverCompare ">=1.34.0-0" .Capabilities.KubeVersion.Version }}
  trafficDistribution: PreferSameNode
  {{- else if not (or $outgoing $values.nodeSelector $values.affinity $values.tolerations) }}
  internalTrafficPolicy: Local
  {{- end }}
  {{- end }}
  selector: {{- include "herald.selector" . | nindent 4 }}
    app.kubernetes.io/component: leader
  ports:
    - { name: callers, port: {{ .Values.electors.port }}, targetPort: callers }
{{- range $number := until (int .Values.electors.replicas) }}
{{- $pod := printf "%s-elector-%d" $.Release.Name $number }}
---
# An address that outlives the pod. The pod's own name would lead to its former address for as long as the DNS caches it.
apiVersion: v1
kind: Service
metadata:
  name: {{ $pod }}
  labels: {{- include "herald.labels" $ | nindent 4 }}
spec:
  # The proxies' checks decide who gets calls.
  publishNotReadyAddresses: true
  selector: {{- include "herald.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  ports:
    - { name: callers, port: {{ $.Values.electors.port }} }
    {{- if ne (int $.Values.electors.port) 9400 }}
    - { name: checks, port: 9400 }
    {{- end }}
{{- end }}
{{- end }}
