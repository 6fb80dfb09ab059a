{{- /* As deploy/haproxy/haproxy.cfg, for pods that get new addresses. */}}
{{- define "herald.haproxy" -}}
{{- $elector := printf "%s-elector" .Release.Name }}
{{- $domain := printf "%s.%s.svc.%s" $elector .Release.Namespace .Values.leaderService.clusterDomain -}}
global
  log stdout format raw daemon notice

defaults
  mode tcp
  log global
  timeout connect 100ms
  timeout client 1h
  timeout server 1h

# The elector's pods get new addresses.
resolvers cluster
  parse-resolv-conf
  hold valid 1s

# `bind :8080` would be IPv4 alone.
frontend callers
  bind "${POD_IP}:8080,127.0.0.1:8080"
  tcp-request inspect-delay 200ms
  tcp-request content accept if { nbsrv(leader) le 1 }
  tcp-request content reject if WAIT_END
  default_backend leader

# New connections wait for a leader. Those to a leader that is handing over stay, and those to a former one are ended.
backend leader
  retries 200
  option redispatch 1
  option httpchk GET /leader
  http-check disable-on-404
  http-check expect error-status L7OKC ! hdr name herald-handing-over
  http-check expect status 200
  timeout check 200ms
  default-server check port 9400 inter 100ms fastinter 1ms fall 20 rise 1 on-marked-down shutdown-sessions
  default-server resolvers cluster init-addr none
  {{- range $number := until (int .Values.electors.replicas) }}
  server {{ $elector }}-{{ $number }} {{ $elector }}-{{ $number }}.{{ $domain }}:{{ $.Values.electors.port }}
  {{- end }}
  server nobody 127.0.0.1:1 backup no-check

frontend health
  mode http
  bind "${POD_IP}:8404,127.0.0.1:8404"
  monitor-uri /livez
{{- end }}

{{- if and .Values.electors.port .Values.leaderService.enabled }}
{{- $name := printf "%s-leader" .Release.Name }}
{{- $elector := printf "%s-elector" .Release.Name }}
{{- $values := .Values.leaderService }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "herald.labels" . | nindent 4 }}
data:
  haproxy.cfg: |
    {{- include "herald.haproxy" . | nindent 4 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "herald.labels" . | nindent 4 }}
spec:
  replicas: {{ $values.replicas }}
  selector:
    matchLabels: {{- include "herald.selector" . | nindent 6 }}
      app.kubernetes.io/component: leader
  template:
    metadata:
      labels: {{- include "herald.selector" . | nindent 8 }}
        app.kubernetes.io/component: leader
      annotations:
        checksum/config: {{ include "herald.haproxy" . | sha256sum }}
    spec:
      automountServiceAccountToken: false
      securityContext: {{- include "herald.podSecurity" . | nindent 8 }}
        # The image's user `haproxy`, as a number.
        runAsUser: 99
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "herald.selector" . | nindent 14 }}
              app.kubernetes.io/component: leader
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: haproxy
          image: {{ $values.image }}
          env:
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
          ports:
            - { name: callers, containerPort: 8080 }
            - { name: health, containerPort: 8404 }
          livenessProbe: { httpGet: { path: /livez, port: health } }
          readinessProbe: { httpGet: { path: /livez, port: health }, periodSeconds: 2 }
          resources: {{- toYaml $values.resources | nindent 12 }}
          securityContext: {{- include "herald.containerSecurity" . | nindent 12 }}
          volumeMounts:
            - { name: config, mountPath: /usr/local/etc/haproxy, readOnly: true }
      volumes:
        - { name: config, configMap: { name: {{ $name }} } }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "herald.labels" . | nindent 4 }}
spec:
  selector: {{- include "herald.selector" . | nindent 4 }}
    app.kubernetes.io/component: leader
  ports:
    - { name: callers, port: {{ .Values.electors.port }}, targetPort: callers }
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
