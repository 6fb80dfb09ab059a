{{- define "herald.nodeEnv" -}}
# The machine's name, which stays when the pod is replaced.
- { name: HERALD_ID, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
- { name: HERALD_KEYS, value: /keys }
- { name: HERALD_JOIN, value: {{ include "herald.join" . | quote }} }
- { name: HERALD_ADVERTISE, value: 'own-address:7410' }
- { name: HERALD_HTTP_LISTEN, value: '[::]:9410' }
{{- end }}

{{- if .Values.nodes.enabled }}
{{- $name := printf "%s-node" .Release.Name }}
{{- $values := .Values.nodes }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ $name }}
  labels: {{- include "herald.labels" . | nindent 4 }}
spec:
  updateStrategy:
    rollingUpdate: { maxUnavailable: 10% }
  selector:
    matchLabels: {{- include "herald.selector" . | nindent 6 }}
      app.kubernetes.io/component: node
  template:
    metadata:
      labels: {{- include "herald.selector" . | nindent 8 }}
        app.kubernetes.io/component: node
        {{- with $values.podLabels }}{{ include "herald.podLabels" . | nindent 8 }}{{ end }}
      {{- with $values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- dict "root" . "values" $values | include "herald.podOptions" | nindent 6 }}
      automountServiceAccountToken: false
      # Makes the keys readable.
      securityContext: { fsGroup: 1000 }
      containers:
        - name: node
          image: {{ include "herald.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [node]
          env: {{- dict "own" (include "herald.nodeEnv" .) "given" $values.env | include "herald.env" | nindent 12 }}
          ports:
            - { name: grpc, containerPort: 7410 }
            - { name: http, containerPort: 9410 }
          {{- include "herald.probes" . | nindent 10 }}
          resources: {{- toYaml $values.resources | nindent 12 }}
          securityContext: {{- include "herald.containerSecurity" . | nindent 12 }}
          volumeMounts:
            - { name: keys, mountPath: /keys, readOnly: true }
            {{- with $values.volumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        {{- dict "root" . "isElector" false "volume" "keys" "name" $name | include "herald.keysVolume" | nindent 8 }}
        {{- dict "component" "nodes" "volumes" $values.volumes | include "herald.givenVolumes" | nindent 8 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "herald.labels" . | nindent 4 }}
spec:
  internalTrafficPolicy: Local
  selector: {{- include "herald.selector" . | nindent 4 }}
    app.kubernetes.io/component: node
  ports:
    - { name: grpc, port: 7410, targetPort: grpc }
    - { name: http, port: 9410, targetPort: http }
{{- end }}
