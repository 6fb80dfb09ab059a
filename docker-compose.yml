# A Herald cluster on one machine, in containers: etcd of three members, three electors with a replica of a small service
# each, HAProxy in front of the replicas, ten gossip nodes and one more that is published. For `docker compose` and for
# docker-compose 1.29, which lacks --wait. docs/COMPOSE.md shows what to do with it.
#
#   docker compose up --build --detach --wait
#   curl http://127.0.0.1:17480/payments/1       the service; the web UI is at http://127.0.0.1:9410
#   docker compose run --rm follow               a client that calls the leader until Ctrl-C
#   docker compose run --rm herald leader --timeout 30s
#   docker compose up --detach --scale node=50
#   docker compose down --volumes
#
# All connections use mutual TLS, and electors sign their records. `herald certs` creates the keys and certificates
# before anything else starts, and each service gets its files in its own volume.
# Running `docker compose up --detach` again renews certificates that expire soon. They are valid for a year.
#
#   NODE_IMAGE           what the images are built on, with apt-get or apk (node:26-bookworm-slim)
#   ETCD_IMAGE           any etcd from 3.4 on (an official 3.6)
#   HERALD_PORT          where the published node answers gRPC on this machine (7410)
#   HERALD_HTTP_PORT     where it serves the web UI, /readyz and /metrics on this machine (9410)
#   HERALD_PORT_PREFIX   all but the last two digits of the other ports on this machine (174)
#
# The service runs beside `herald elector`, so the electors keep their variables and HTTP routes. HAProxy is installed
# on the Node.js image, so two base images are enough. Containers advertise `own-address`, because looking up the name
# of a container that is gone blocks a thread for seconds.

# Each container gets minimal privileges and limited resources. It is restarted when it fails, but not after it was
# stopped by hand.
x-container: &container
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  logging:
    driver: json-file
    options: { max-size: 10m, max-file: '3' }

# Only `certs` builds the image, because all other services wait for it. The image is never pulled from a registry.
x-herald: &herald
  <<: *container
  image: herald:local
  pull_policy: never
  cpus: 1.0
  pids_limit: 64

x-etcd: &etcd
  <<: *container
  image: ${ETCD_IMAGE:-gcr.io/etcd-development/etcd:v3.6.18}
  command: etcd
  # The user of Herald's image, which owns the volume. Each member mounts it with `nocopy`, or Docker would give the
  # empty volume to root, who owns /var/lib/etcd in etcd's image, and `certs` could not write to it.
  user: '1000:1000'
  depends_on:
    certs: { condition: service_completed_successfully }
  mem_limit: 512m
  cpus: 1.0
  pids_limit: 256
  # The check makes a read that needs a quorum, so a member without a quorum is unhealthy. Electors wait for it.
  healthcheck:
    test: [CMD, etcdctl, endpoint, health]
    interval: 3s
    timeout: 10s
    retries: 15
    start_period: 30s

# etcd has its own CA. It accepts clients with a certificate of that CA, which only the electors have, and peers only
# if their certificate is named etcd.
x-etcd-environment: &etcd-environment
  ETCD_DATA_DIR: /var/lib/etcd/data
  ETCD_CERT_FILE: /var/lib/etcd/cert.pem
  ETCD_KEY_FILE: /var/lib/etcd/cert.key
  ETCD_TRUSTED_CA_FILE: /var/lib/etcd/ca.pem
  ETCD_CLIENT_CERT_AUTH: 'true'
  ETCD_PEER_CERT_FILE: /var/lib/etcd/cert.pem
  ETCD_PEER_KEY_FILE: /var/lib/etcd/cert.key
  ETCD_PEER_TRUSTED_CA_FILE: /var/lib/etcd/ca.pem
  ETCD_PEER_CLIENT_CERT_AUTH: 'true'
  ETCD_PEER_CERT_ALLOWED_CN: etcd
  # For its health check, and for `docker compose exec etcd-1 etcdctl …`.
  ETCDCTL_ENDPOINTS: https://127.0.0.1:2379
  ETCDCTL_CACERT: /var/lib/etcd/ca.pem
  ETCDCTL_CERT: /var/lib/etcd/cert.pem
  ETCDCTL_KEY: /var/lib/etcd/cert.key
  ETCD_LISTEN_CLIENT_URLS: https://0.0.0.0:2379
  ETCD_LISTEN_PEER_URLS: https://0.0.0.0:2380
  ETCD_INITIAL_CLUSTER: etcd-1=https://etcd-1:2380,etcd-2=https://etcd-2:2380,etcd-3=https://etcd-3:2380
  ETCD_INITIAL_CLUSTER_TOKEN: herald
  ETCD_INITIAL_CLUSTER_STATE: new
  ETCD_AUTO_COMPACTION_MODE: periodic
  ETCD_AUTO_COMPACTION_RETENTION: 1h

x-member: &member
  <<: *herald
  # Longer than an elector takes to step down when etcd does not answer.
  stop_grace_period: 20s
  # The check starts a Node.js process, which costs more CPU than the member uses in seconds, so it runs rarely.
  healthcheck:
    test:
      - CMD
      - node
      - --eval
      - >-
        fetch('http://' + process.env.HERALD_HTTP_LISTEN + '/readyz')
        .then(({ ok }) => process.exit(ok ? 0 : 1))
    interval: 30s
    timeout: 10s
    start_period: 30s

x-elector: &elector
  <<: *member
  command: elector
  # An elector waits for etcd only for a limited time, so it is started when etcd has a quorum.
  depends_on: &elector-dependencies
    <<: &etcd-dependencies
      certs: { condition: service_completed_successfully }
      etcd-1: { condition: service_healthy }
      etcd-2: { condition: service_healthy }
      etcd-3: { condition: service_healthy }
    init: { condition: service_completed_successfully }
  mem_limit: 256m

x-elector-environment: &elector-environment
  HERALD_KEYS: /keys
  # In a planned change, the service has this long to finish its calls. It refuses new ones meanwhile.
  HERALD_STOP_DELAY: 2s
  # More than the default of 3 s: two dozen containers may share the cores of a laptop.
  HERALD_TTL: 5s
  HERALD_ETCD: https://etcd-1:2379,https://etcd-2:2379,https://etcd-3:2379
  HERALD_HTTP_LISTEN: 0.0.0.0:9400
  HERALD_JOIN: &join elector-1:7400,elector-2:7400,elector-3:7400,node:7410,published-node:7410

x-port-check: &port-check
  test: [CMD, node, --eval, "net.connect(8080, '127.0.0.1', process.exit)"]
  interval: 30s
  timeout: 10s
  start_period: 30s

# The service needs only Node.js from Herald's image, and no keys.
x-payments: &payments
  <<: *herald
  entrypoint: [node, /service/payments.js]
  volumes: ['./examples/compose:/service:ro,z']
  depends_on:
    certs: { condition: service_completed_successfully }
  healthcheck: *port-check
  mem_limit: 128m

x-node: &node
  <<: *member
  command: node
  environment: &node-environment
    HERALD_KEYS: /keys
    HERALD_ADVERTISE: own-address:7410
    HERALD_HTTP_LISTEN: 0.0.0.0:9410
    HERALD_JOIN: *join
  # All nodes share one certificate. It names the role, not a particular node.
  volumes: ['node:/keys:ro']
  # A node needs only its keys, and joins as soon as another member is up. The other entries only set the start order.
  depends_on:
    certs: { condition: service_completed_successfully }
    elector-1: { condition: service_started }
    elector-2: { condition: service_started }
    elector-3: { condition: service_started }
  mem_limit: 256m

x-command: &command
  <<: *herald
  profiles: [tools]
  restart: 'no'
  environment:
    HERALD_KEYS: /keys
    HERALD_ELECTION: payments
    HERALD_JOIN: published-node:7410,node:7410

services:
  # Creates the certificates and keys that are missing or expire soon, and exits. The volume `authority` is enough to
  # issue any certificate, so no other service mounts it.
  certs:
    <<: *herald
    build:
      context: .
      args: &build-arguments { NODE_IMAGE: '${NODE_IMAGE:-node:26-bookworm-slim}' }
    restart: 'no'
    network_mode: none
    command: >-
      certs --cluster compose --out /certs --elector elector-1 --elector elector-2 --elector elector-3
      --etcd etcd-1 --etcd etcd-2 --etcd etcd-3
    volumes:
      - authority:/certs/authority
      - elector-1:/certs/elector-1
      - elector-2:/certs/elector-2
      - elector-3:/certs/elector-3
      - etcd-1:/certs/etcd-1
      - etcd-2:/certs/etcd-2
      - etcd-3:/certs/etcd-3
      - node:/certs/node
      - client:/certs/client
      - operator:/certs/operator
    mem_limit: 256m

  # Initialises the cluster in etcd. The file `.founded` keeps it from doing that again if etcd loses its data.
  init:
    <<: *herald
    restart: 'no'
    entrypoint:
      [sh, -c, 'test -e /keys/.founded || { herald init --new-only && touch /keys/.founded; }']
    environment: *elector-environment
    volumes: ['elector-1:/keys']
    depends_on: *etcd-dependencies
    mem_limit: 256m

  etcd-1:
    <<: *etcd
    environment:
      <<: *etcd-environment
      ETCD_NAME: etcd-1
      ETCD_ADVERTISE_CLIENT_URLS: https://etcd-1:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://etcd-1:2380
    volumes: ['etcd-1:/var/lib/etcd:nocopy']

  etcd-2:
    <<: *etcd
    environment:
      <<: *etcd-environment
      ETCD_NAME: etcd-2
      ETCD_ADVERTISE_CLIENT_URLS: https://etcd-2:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://etcd-2:2380
    volumes: ['etcd-2:/var/lib/etcd:nocopy']

  etcd-3:
    <<: *etcd
    environment:
      <<: *etcd-environment
      ETCD_NAME: etcd-3
      ETCD_ADVERTISE_CLIENT_URLS: https://etcd-3:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://etcd-3:2380
    volumes: ['etcd-3:/var/lib/etcd:nocopy']

  elector-1:
    <<: *elector
    environment:
      <<: *elector-environment
      HERALD_ADVERTISE: elector-1:7400
      # The elector leads only while the service answers at this address.
      HERALD_ELECTION: payments=payments-1:8080
    volumes: ['elector-1:/keys:ro']
    ports: ['127.0.0.1:${HERALD_PORT_PREFIX:-174}01:7400']
    depends_on:
      <<: *elector-dependencies
      payments-1: { condition: service_started }

  elector-2:
    <<: *elector
    environment:
      <<: *elector-environment
      HERALD_ADVERTISE: elector-2:7400
      HERALD_ELECTION: payments=payments-2:8080
    volumes: ['elector-2:/keys:ro']
    ports: ['127.0.0.1:${HERALD_PORT_PREFIX:-174}02:7400']
    depends_on:
      <<: *elector-dependencies
      payments-2: { condition: service_started }

  elector-3:
    <<: *elector
    environment:
      <<: *elector-environment
      HERALD_ADVERTISE: elector-3:7400
      HERALD_ELECTION: payments=payments-3:8080
    volumes: ['elector-3:/keys:ro']
    ports: ['127.0.0.1:${HERALD_PORT_PREFIX:-174}03:7400']
    depends_on:
      <<: *elector-dependencies
      payments-3: { condition: service_started }

  payments-1:
    <<: *payments
    environment: { NAME: payments-1, ELECTOR: elector-1 }
    ports: ['127.0.0.1:${HERALD_PORT_PREFIX:-174}81:8080']

  payments-2:
    <<: *payments
    environment: { NAME: payments-2, ELECTOR: elector-2 }
    ports: ['127.0.0.1:${HERALD_PORT_PREFIX:-174}82:8080']

  payments-3:
    <<: *payments
    environment: { NAME: payments-3, ELECTOR: elector-3 }
    ports: ['127.0.0.1:${HERALD_PORT_PREFIX:-174}83:8080']

  # One address that leads to the leading replica of the service.
  haproxy:
    <<: *container
    image: herald-haproxy:local
    pull_policy: never
    build: { context: deploy/haproxy, args: *build-arguments }
    ports: ['127.0.0.1:${HERALD_PORT_PREFIX:-174}80:8080']
    depends_on: [elector-1, elector-2, elector-3]
    healthcheck: *port-check
    mem_limit: 256m
    cpus: 1.0
    pids_limit: 64

  # Can be scaled to any number. Each node is named after its container, and advertises the container's address.
  node:
    <<: *node
    scale: 10
    entrypoint: [herald-init, node, --import, /name-node.mjs, /herald/bin/herald.js]
    volumes: ['node:/keys:ro', './examples/compose/name-node.js:/name-node.mjs:ro,z']

  # A node that is reachable from outside the containers.
  published-node:
    <<: *node
    environment:
      <<: *node-environment
      HERALD_ID: published-node
    ports:
      - 127.0.0.1:${HERALD_PORT:-7410}:7410
      - 127.0.0.1:${HERALD_HTTP_PORT:-9410}:9410

  # The `herald` command with a client's keys. `up` does not start it. It has no dependencies, because compose would
  # restart services that you stopped for an experiment.
  herald:
    <<: *command
    volumes: ['client:/keys:ro']

  # The same command with an operator's keys, which may also make a leader step down.
  operator:
    <<: *command
    volumes: ['operator:/keys:ro']

  # A program with the client SDK. It prints who leads and which replica takes each call, until Ctrl-C.
  follow:
    <<: *command
    entrypoint: [herald-init, node, /herald/follow.js]
    volumes: ['client:/keys:ro', './examples/follow.js:/herald/follow.js:ro,z']

  # Prints an archive of the keys for programs on this machine: `docker compose run --rm -T keys | tar -xf -`.
  keys:
    <<: *command
    entrypoint: [tar, -cC, /, keys/compose]
    network_mode: none
    volumes: ['client:/keys/compose/client:ro', 'operator:/keys/compose/operator:ro']

# Each holder of secrets has its own volume, so that no service can read those of another. The volumes of etcd's
# members also hold their data.
volumes:
  authority:
  client:
  elector-1:
  elector-2:
  elector-3:
  etcd-1:
  etcd-2:
  etcd-3:
  node:
  operator:
