# Port 8080 routes to the leader, for HTTP. Mount this folder as /etc/traefik. It needs Traefik 3.7 or later.
global:
  checkNewVersion: false
  sendAnonymousUsage: false

# Standbys fail every check, and Traefik logs each failure as a warning.
log:
  level: ERROR

entryPoints:
  callers:
    address: ':8080'

providers:
  file:
    filename: /etc/traefik/leader.yml
