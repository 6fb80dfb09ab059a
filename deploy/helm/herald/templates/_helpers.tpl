{{- /* `helm upgrade --reuse-values` takes the defaults of the earlier chart, so every template works without the newer values. */}}

{{- define "herald.labels" -}}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{ include "herald.selector" . }}
{{- end }}

{{- /* The selector labels of pods. Each use adds `component`. */}}
{{- define "herald.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- /* The `podLabels` of a component. */}}
{{- define "herald.podLabels" -}}
{{- range $label, $_ := pick . "app.kubernetes.io/name" "app.kubernetes.io/instance" "app.kubernetes.io/component" "statefulset.kubernetes.io/pod-name" }}
{{- fail (printf "podLabels: the chart selects its pods by %s; remove that label" $label) }}
{{- end }}
{{- toYaml . }}
{{- end }}

{{- define "herald.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{- /* The addresses that a member joins. Each elector is listed by its own name, so a missing one hides no other. */}}
{{- define "herald.join" -}}
{{- $seeds := .Values.join }}
{{- range $number := until (int .Values.electors.replicas) }}
{{- $seeds = append $seeds (printf "%s-elector-%d.%s-elector:7400" $.Release.Name $number $.Release.Name) }}
{{- end }}
{{- join "," $seeds }}
{{- end }}

{{- /* The fields of a pod's spec that come straight from the `values` of its component. */}}
{{- define "herald.podOptions" -}}
{{- $options := pick .values "serviceAccountName" "priorityClassName" "nodeSelector" "affinity" "tolerations" }}
{{- $_ := set $options "imagePullSecrets" .root.Values.image.pullSecrets }}
{{- range $field, $value := $options }}
{{- if not $value }}{{ $_ := unset $options $field }}{{ end }}
{{- end }}
{{- /* Variables like HERALD_ELECTOR_PORT would be taken for options. */}}
{{- $_ := set $options "enableServiceLinks" false }}
{{- toYaml $options }}
{{- end }}

{{- /* The chart's `own` variables, then the `given` ones. Server-side apply refuses a name that occurs twice. */}}
{{- define "herald.env" -}}
{{- $isGiven := dict }}
{{- range .given }}{{ $_ := set $isGiven .name true }}{{ end }}
{{- $kept := list }}
{{- range fromYamlArray .own }}
{{- if not (hasKey $isGiven .name) }}{{ $kept = append $kept . }}{{ end }}
{{- end }}
{{- concat $kept (.given | default list) | toYaml }}
{{- end }}

{{- /* The `volumes` of the `component`. */}}
{{- define "herald.givenVolumes" -}}
{{- range .volumes }}
{{- if regexMatch "^(state|tmp|keys(-.*)?)$" .name }}
{{- fail (printf "%s.volumes: the chart uses the names state, tmp, keys and keys-*; rename %q" $.component .name) }}
{{- end }}
{{- end }}
{{- with .volumes }}{{ toYaml . }}{{ end }}
{{- end }}

{{- /* The restricted Pod Security Standard. It is set for each container, because the pod's would also bind the user's. */}}
{{- define "herald.containerSecurity" -}}
runAsNonRoot: true
seccompProfile: { type: RuntimeDefault }
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: { drop: [ALL] }
{{- end }}

{{- /* An elector answers when it has reached etcd. It waits 30 s for that, and then reports the error. */}}
{{- define "herald.probes" -}}
startupProbe: { httpGet: { path: /livez, port: http }, periodSeconds: 2, failureThreshold: 30 }
livenessProbe: { httpGet: { path: /livez, port: http }, periodSeconds: 10, timeoutSeconds: 5 }
readinessProbe: { httpGet: { path: '/readyz?for=rollout', port: http }, periodSeconds: 5, timeoutSeconds: 2 }
{{- end }}

{{- /*
A volume that is a folder for HERALD_KEYS. The Secret `name` is one that `herald certs` filled, or cert-manager's, and then
the signing keys come from another one. Changed Secrets reach the running process.
*/}}
{{- define "herald.keysVolume" -}}
{{- $certificates := .root.Values.certificates -}}
- name: {{ .volume }}
  projected:
    defaultMode: 0440
    sources:
      - secret:
          name: {{ .name }}
          {{- if $certificates.issuer }}
          items:
            - { key: ca.crt, path: ca.pem }
            - { key: tls.crt, path: cert.pem }
            - { key: tls.key, path: cert.key }
      - secret:
          name: {{ $certificates.signingSecret }}
          items:
            - { key: trusted-keys.pem, path: trusted-keys.pem }
            {{- if .isElector }}
            - { key: signing.key, path: signing.key }
            {{- end }}
          {{- end }}
      {{- if and .isElector .root.Values.etcd.secret }}
      - secret: { name: {{ .root.Values.etcd.secret }} }
      {{- end }}
{{- end }}
