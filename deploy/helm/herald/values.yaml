# Only etcd.endpoints must be set, and the Secrets must exist: see docs/DEPLOY.md.
# The chart also accepts `enabled`, which has an effect only in a parent chart's `condition: herald.enabled`.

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
  # The first installation runs `herald init`, unless `join` is set. If a tool renders the chart afresh for each change, as
  # Argo CD does, switch this off afterwards.
  init: true

certificates:
  # true: all electors use the Secret NAME-elector, where NAME is the release's. false: each has its own, NAME-elector-0, …,
  # and every pod mounts them all, because the pods of a StatefulSet have the same volumes.
  sharedByElectors: false
  # An issuer of cert-manager. Without one, you make the electors' Secrets and NAME-node, each from a folder of `herald certs`.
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
  # Your service as containers of the pod. Unless they have a preStop, they get one that outlasts the hand-over.
  containers: []
  # They run at the start of every elector's pod, also on standbys.
  initContainers: []
  # Or your service as a command that `herald run` starts only on the leader: [payments, --port, '8080']. It must be in
  # the image.
  run: []
  # The StatefulSet's updateStrategy. With {rollingUpdate: {partition: 2}}, an upgrade replaces only the last of three pods.
  # Use that to try a new release of `run`, whose standbys are ready even if the command is broken (docs/ROLLOUT.md).
  updateStrategy: {}
  # An image for these pods only, if the command needs its own. If pods have only IPv6, add the address for callers to
  # env:
  # {name: HERALD_ADDRESS, value: 'own-address:8080'}.
  image: ''
  # Replaces the entry point of that image. If you added Herald's archive to it, write [herald-init, herald].
  command: []
  # An elector's record of etcd's history, a few hundred bytes. It survives a crash. With a size, such as 1Mi, it gets
  # its own volume and also survives the pod. Kubernetes accepts that only for a new StatefulSet, so delete the current
  # one with --cascade=orphan first.
  state: { size: '', storageClass: '' }
  # How long a leader keeps leading while etcd is down, from 1s to 5m, such as 30s. For two or three replicas.
  # The price: if the leader fails together with its standbys, nobody leads for about that long.
  surviveOutage: ''
  # More options, such as {name: HERALD_CHECK, value: 'http://127.0.0.1:8080/healthz'}, or
  # {name: HERALD_CHECK_COMMAND, value: payments-probe}, whose program must be in the elector's image. Without one of
  # them only the port of your service is checked, so a service that hangs keeps leading.
  # If the command needs a signal other than SIGTERM to stop, add {name: HERALD_STOP_SIGNAL, value: SIGQUIT}.
  # Values can use $(POD_IP), which the chart sets. If you set POD_IP yourself, list it first.
  env: []
  # ConfigMaps and Secrets with variables for the elector's container, and so for `run`: [{secretRef: {name: payments}}].
  # The chart's own variables and env take precedence. HERALD_STOP_DELAY, HERALD_STOP_TIMEOUT and HERALD_FINISH_TIMEOUT
  # belong in env, because the chart computes the grace period from them, and cannot see them here.
  envFrom: []
  # Mounts the Secret NAME-operator at /operator, for `herald step-down` and `herald pause` in the elector's container.
  operatorKeys: false
  # The default covers a graceful shutdown, by the values of HERALD_STOP_DELAY, HERALD_STOP_TIMEOUT and HERALD_FINISH_TIMEOUT in
  # env. Set it if these come from valueFrom.
  terminationGracePeriodSeconds: null
  # There is no CPU limit, because a throttled elector can lose its lease. Request 5m more for each proxy of
  # leaderService.
  resources:
    requests: { cpu: 100m, memory: 256Mi }
    limits: { memory: 256Mi }
  # Overrides fields of the elector's securityContext, for a command in `run`. By default it is not root and has a
  # read-only image.
  securityContext: {}
  # Volumes of the pod, for all its containers.
  volumes: []
  # Mounts of the elector's container.
  volumeMounts: []
  nodeSelector: {}
  affinity: {}
  tolerations: []
  serviceAccountName: ''
  priorityClassName: ''
  podAnnotations: {}
  # The labels by which the chart selects its pods are refused, such as app.kubernetes.io/name, instance and component.
  podLabels: {}

# The Service NAME-leader routes callers to the leader, through HAProxy. It exists only if electors.port is set.
leaderService:
  enabled: true
  # tcp carries any protocol. http fails fewer calls: docs/PROXIES.md compares them.
  mode: tcp
  # By default each machine has a proxy. A number makes a Deployment instead. If the machine of one of its pods goes down,
  # that pod's share of all calls fails for most of a minute.
  replicas: null
  # How often each proxy checks each elector. Above 50 proxies, allow 2 ms for each. Callers may then wait that much
  # longer when the leader changes, and new streams twice that.
  checkIntervalMs: 100
  # The limit for each proxy, beyond which callers wait. The default is 4000 in TCP mode and 1000 in HTTP mode, which
  # fits the memory below.
  maxConnections: null
  # An image that is stopped with SIGUSR1, as the official ones are.
  image: docker.io/library/haproxy:3.2-alpine
  clusterDomain: cluster.local
  resources:
    requests: { cpu: 50m, memory: 64Mi }
    limits: { memory: 256Mi }
  # The machines of your callers. Callers elsewhere use any proxy. Before Kubernetes 1.34, all callers do if you set this,
  # affinity or tolerations.
  nodeSelector: {}
  affinity: {}
  # If there are none, the DaemonSet tolerates every taint, because callers may run anywhere.
  tolerations: []
  serviceAccountName: ''
  priorityClassName: ''
  podAnnotations: {}
  podLabels: {}

# One node runs on each machine. The Service NAME-node routes to the one on the caller's own machine.
nodes:
  enabled: true
  env: []
  # The limit has room for a node's 4,096 watches, each from a separate caller, and 1,000 elections. With a lower
  # limit, it refuses callers sooner (docs/PRODUCTION.md, "Sizing").
  resources:
    requests: { cpu: 50m, memory: 192Mi }
    limits: { memory: 640Mi }
  volumes: []
  volumeMounts: []
  nodeSelector: {}
  affinity: {}
  tolerations: []
  serviceAccountName: ''
  priorityClassName: ''
  podAnnotations: {}
  podLabels: {}

# Lets the Prometheus Operator scrape the electors and nodes. The operator must be installed first.
podMonitor:
  enabled: false
  # The labels by which your Prometheus selects its monitors, such as {release: kube-prometheus-stack}.
  labels: {}
  # With a longer interval, panels of Herald's dashboard can be empty.
  interval: 15s
  # The label cluster of all metrics. Set it if one Prometheus watches several clusters, or the alerts mix them up.
  cluster: ''

# Limits incoming connections to Herald's ports and electors.port. Other ports of your service need a policy of your own.
networkPolicy:
  enabled: false
  # Allowed sources other than this release's pods, in the form of a NetworkPolicy's `from`. List your callers, Prometheus,
  # and all other members of the same Herald cluster. If the list is empty, all pods of this namespace may connect.
  from: []

# Members of the same cluster that were not installed by this release: [herald-elector.infra:7400]
# If another release has nodes on the same machines, also set nodes.enabled: false, because a node's id is its machine's name.
join: []
