# Adds two replicas of a service with an election of its own. Paths are relative to docker-compose.yml.
x-orders: &orders
  image: herald:local # or your own, with the user 1000, who owns the keys
  pull_policy: never
  entrypoint: [herald-init, node, /herald/orders.js]
  volumes: ['orders:/keys:ro,nocopy', './examples/compose/orders.js:/herald/orders.js:ro,z']
  depends_on:
    etcd-1: { condition: service_healthy }
  restart: unless-stopped
  stop_grace_period: 30s

services:
  certs:
    command: >-
      certs --cluster compose --out /certs --elector elector-1 --elector elector-2 --elector elector-3
      --etcd etcd-1 --etcd etcd-2 --etcd etcd-3 --elector orders-1 --elector orders-2
    volumes: ['orders:/certs'] # gets a folder for each added elector
  orders-1:
    <<: *orders
    environment: { NAME: orders-1 }
    ports:
      - 127.0.0.1:${HERALD_PORT_PREFIX:-174}04:7400
      - 127.0.0.1:${HERALD_PORT_PREFIX:-174}84:8080
  orders-2:
    <<: *orders
    environment: { NAME: orders-2 }
    ports:
      - 127.0.0.1:${HERALD_PORT_PREFIX:-174}05:7400
      - 127.0.0.1:${HERALD_PORT_PREFIX:-174}85:8080

volumes:
  orders:
