{{- /* cert-manager's Certificate for each role, as docs/CERTIFICATES.md specifies it. */}}
{{- with .Values.certificates }}
{{- if .issuer }}
{{- $uris := dict }}
{{- if .sharedByElectors }}
{{- $_ := set $uris (print $.Release.Name "-elector") "elector" }}
{{- else }}
{{- range $number := until (int $.Values.electors.replicas) }}
{{- $elector := printf "%s-elector-%d" $.Release.Name $number }}
{{- $_ := set $uris $elector (printf "elector/%s" $elector) }}
{{- end }}
{{- end }}
{{- range $role := list "node" "client" "operator" }}
{{- $_ := set $uris (printf "%s-%s" $.Release.Name $role) $role }}
{{- end }}
{{- range $name, $uri := $uris }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
  labels: {{- include "herald.labels" $ | nindent 4 }}
spec:
  secretName: {{ $name }}
  issuerRef: { name: {{ $.Values.certificates.issuer }}, kind: {{ $.Values.certificates.issuerKind }} }
  uris: ['herald://{{ $.Values.certificates.cluster }}/{{ $uri }}']
  dnsNames: [herald]
  usages: [digital signature, server auth, client auth]
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
{{- end }}
{{- end }}
{{- end }}
