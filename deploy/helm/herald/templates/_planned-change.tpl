{{- /* How long the pod of an elector needs for a planned change (docs/HANDOVER.md). All results are whole seconds. */}}

{{- /* The duration in the variable `name` of electors.env, or else the `default`. */}}
{{- define "herald.seconds" -}}
{{- $text := .default }}
{{- range .root.Values.electors.env }}
{{- if and (eq .name $.name) .value }}{{ $text = toString .value }}{{ end }}
{{- end }}
{{- $msByUnit := dict "ms" 1 "s" 1000 "m" 60000 "h" 3600000 }}
{{- $ms := 0 }}
{{- range regexFindAll "[0-9.]+(ms|s|m|h)" $text -1 }}
{{- $ms = addf $ms (mulf (regexFind "[0-9.]+" .) (get $msByUnit (regexFind "[a-z]+" .))) }}
{{- end }}
{{- divf $ms 1000 | ceil | int }}
{{- end }}

{{- /*
Kubernetes stops all containers of a pod at once. The user's have to go on for the stop delay, and until the proxies have noticed
the change.
*/}}
{{- define "herald.lingerSeconds" -}}
{{- $seconds := dict "root" . "name" "HERALD_STOP_DELAY" "default" "0" | include "herald.seconds" | int }}
{{- if include "herald.hasProxies" . }}
{{- $seconds = divf (include "herald.checkIntervalMs" .) 1000 | ceil | add $seconds 1 }}
{{- end }}
{{- ternary $seconds 0 (not (empty .Values.electors.containers)) }}
{{- end }}

{{- /* The longest time from SIGTERM to the elector's end: `shutdownTimeoutMs` of its command, and a second. */}}
{{- define "herald.shutdownSeconds" -}}
{{- if .Values.electors.run }}
{{- $stop := dict "root" . "name" "HERALD_STOP_TIMEOUT" "default" "8s" | include "herald.seconds" }}
{{- $finish := dict "root" . "name" "HERALD_FINISH_TIMEOUT" "default" (print $stop "s") | include "herald.seconds" }}
{{- add $stop $finish 10 }}
{{- else }}
{{- dict "root" . "name" "HERALD_STOP_DELAY" "default" "8s" | include "herald.seconds" | max 8 | add 10 }}
{{- end }}
{{- end }}

{{- /* The user's containers keep the usual 30 s after their SIGTERM. */}}
{{- define "herald.graceSeconds" -}}
{{- if kindIs "invalid" .Values.electors.terminationGracePeriodSeconds }}
{{- include "herald.lingerSeconds" . | add 30 | max (include "herald.shutdownSeconds" .) }}
{{- else }}
{{- int .Values.electors.terminationGracePeriodSeconds }}
{{- end }}
{{- end }}
