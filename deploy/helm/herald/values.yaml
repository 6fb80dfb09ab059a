# Only etcd.endpoints has to be set, and the Secrets to be there: see docs/DEPLOY.md.

# Built from the Dockerfile of this repository. The tag's default is the chart's appVersion.
image:
  repository: herald
  tag: ''
  pullPolicy: IfNotPresent
  pullSecrets: []

etcd:
  # For instance [https://etcd-0.etcd:2379, https://etcd-1.etcd:2379, https://etcd-2.etcd:2379]
  endpoints: []
  # A Secret with etcd-ca.pem, and with etcd.pem and etcd.key if etcd asks for a certificate. Not needed if these files are
  # in the electors' Secrets, as `herald certs --etcd` puts them.
  secret: ''

certificates:
  # An issuer of cert-manager. Without one, the Secrets NAME-elector-0, … and NAME-node are yours to make, where NAME is the
  # release's: each is a folder that `herald certs` wrote.
  issuer: ''
  issuerKind: Issuer
  # The cluster that cert-manager's certificates are for.
  cluster: prod
  # With cert-manager: a Secret with signing.key and trusted-keys.pem, since it issues no signing keys.
  signingSecret: herald-signing

electors:
  replicas: 3
  election: payments
  # The port of your service, if it runs in these pods. The elector leads only while the service answers there.
  port: null
  # Your service, as the containers of a pod …
  containers: []
  # … or as a command that runs only where it leads, by `herald run`: [payments, --port, '8080']. It has to be in the image.
  run: []
  # For these pods alone, if the command is in an image of its own. Where pods have IPv6 alone, add to env what callers reach:
  # {name: HERALD_ADDRESS, value: 'own-address:8080'}.
  image: ''
  # What an elector remembers of etcd's history, some hundred bytes. It outlives a crash, and with a size, such as 1Mi, in a
  # volume of its own also the pod. Kubernetes takes that for new StatefulSets only: delete the present one with
  # --cascade=orphan first.
  state: { size: '', storageClass: '' }
  # More options, such as {name: HERALD_CHECK, value: 'http://127.0.0.1:8080/healthz'}: without it only the port of your service is
  # checked, and one that hangs leads on.
  env: []
  # More than a planned change takes: HERALD_STOP_TIMEOUT (8s), with a job HERALD_FINISH_TIMEOUT (8s) too, and 9 s.
  terminationGracePeriodSeconds: 30
  # No limit for the CPU: an elector that has to wait for it can lose its lease.
  resources:
    requests: { cpu: 100m, memory: 256Mi }
    limits: { memory: 256Mi }
  nodeSelector: {}
  tolerations: []

# The Service NAME-leader: whoever connects to it reaches the leader. Two small HAProxys ask the electors who leads. There only
# if electors.port is set.
leaderService:
  enabled: true
  replicas: 2
  image: haproxy:3.2-alpine
  clusterDomain: cluster.local
  resources:
    requests: { cpu: 50m, memory: 64Mi }
    limits: { memory: 64Mi }

# One on each machine. The Service NAME-node leads to the one on the caller's own machine.
nodes:
  enabled: true
  env: []
  resources:
    requests: { cpu: 50m, memory: 192Mi }
    limits: { memory: 192Mi }
  nodeSelector: {}
  tolerations: []

# Members of the same cluster that were not installed by this release: [herald-elector.infra:7400]
join: []
