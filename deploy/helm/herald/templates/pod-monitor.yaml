{{- $values := .Values.podMonitor | default dict }}
{{- if $values.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ .Release.Name }}
  labels: {{- merge (dict) ($values.labels | default dict) (include "herald.labels" . | fromYaml) | toYaml | nindent 4 }}
spec:
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {{- include "herald.selector" . | nindent 6 }}
    matchExpressions:
      - { key: app.kubernetes.io/component, operator: In, values: [elector, node] }
  podMetricsEndpoints:
    - port: http
      interval: {{ $values.interval | default "15s" }}
      relabelings:
        # The service's containers may have a port named http too.
        - { action: keep, sourceLabels: [__meta_kubernetes_pod_container_port_number], regex: '9400|9410' }
        {{- with $values.cluster }}
        - { targetLabel: cluster, replacement: {{ replace "$" "$$" . | quote }} }
        {{- end }}
{{- end }}
