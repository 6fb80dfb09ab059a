# Each elector runs with --http-listen 0.0.0.0:9400, at the same address as its replica.
# Traefik watches this file, and answers 404 while it is empty. So edit a copy, and put that in its place with `mv`.
http:
  routers:
    callers:
      rule: PathPrefix(`/`)
      priority: 1
      middlewares: [wait-for-leader]
      service: leader

  middlewares:
    # Retries a call whose connection has failed: for about 20 s, or for 160 s if the leader's port drops packets.
    # Do not add `status` or `timeout`. With either, Traefik 3.7.1 can answer 200 although no replica did.
    wait-for-leader:
      retry:
        initialInterval: 100ms
        attempts: 140

  services:
    leader:
      failover:
        service: replicas
        fallback: nobody

    replicas:
      loadBalancer:
        servers:
          - url: http://payments-1:8080
          - url: http://payments-2:8080
          - url: http://payments-3:8080
        # Traefik checks one server after the other, so a silent elector delays the next check by this timeout.
        healthCheck:
          path: /leader
          port: 9400
          # With this header, `herald run` answers 503 until its program has passed a check.
          headers: { herald-if-ready: 'true' }
          interval: 100ms
          timeout: 2s
        serversTransport: replicas

    # A closed port. Without a server to try, Traefik would turn callers away while nobody leads.
    nobody:
      loadBalancer:
        servers:
          - url: http://127.0.0.1:1

  serversTransports:
    replicas:
      # A new connection for each call: if a reused one breaks as its process exits, nobody knows whether the call ran.
      maxIdleConnsPerHost: -1
      forwardingTimeouts:
        dialTimeout: 1s
        responseHeaderTimeout: 1m
