{{- /* Only incoming connections are limited, because the chart does not know where etcd is, or what the service calls. */}}
{{- $values := .Values.networkPolicy | default dict }}
{{- if $values.enabled }}
{{- $portsByComponent := dict "elector" (list 7400 9400 (int .Values.electors.port) | compact | uniq) }}
{{- if .Values.nodes.enabled }}{{ $_ := set $portsByComponent "node" (list 7410 9410) }}{{ end }}
{{- if include "herald.hasProxies" . }}{{ $_ := set $portsByComponent "leader" (list 8080 8404) }}{{ end }}
{{- range $component, $ports := $portsByComponent }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $.Release.Name }}-{{ $component }}
  labels: {{- include "herald.labels" $ | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "herald.selector" $ | nindent 6 }}
      app.kubernetes.io/component: {{ $component }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "herald.selector" $ | nindent 14 }}
        {{- $values.from | default (list (dict "podSelector" (dict))) | toYaml | nindent 8 }}
      ports:
        {{- range $ports }}
        - { protocol: TCP, port: {{ . }} }
        {{- end }}
{{- end }}
{{- end }}
