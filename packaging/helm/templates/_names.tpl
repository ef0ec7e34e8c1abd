{{/* Names and addresses. A template with several arguments takes a list that begins with the root. */}}

{{- define "millrace.name" -}}
{{ contains "millrace" .Release.Name | ternary .Release.Name (print .Release.Name "-millrace") }}
{{- end }}

{{- define "millrace.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "millrace.bootstrap" -}}
{{ include "millrace.name" . }}.{{ include "millrace.domain" . }}:9092
{{- end }}

{{/* Arguments: the component, or "" for all. */}}
{{- define "millrace.labels" -}}
{{- $labels := dict "app.kubernetes.io/name" "millrace" "app.kubernetes.io/instance" (first .).Release.Name }}
{{- with last . }}{{ $_ := set $labels "app.kubernetes.io/component" . }}{{ end }}
{{- toJson $labels }}
{{- end }}

{{/* Arguments: the end of the name, the component. */}}
{{- define "millrace.metadata" -}}
metadata:
  name: {{ include "millrace.name" (first .) }}{{ index . 1 }}
  namespace: {{ (first .).Release.Namespace | quote }}
  labels: {{ include "millrace.labels" (list (first .) (last .)) }}
{{- end }}

{{/* The argument is the role of a service. */}}
{{- define "millrace.port" -}}
{{ get (dict "registry" 8081 "rest" 8082 "connect" 8083 "sql" 8088 "console" 9021) . }}
{{- end }}

{{/* Arguments: the role. Empty if that service is not installed. */}}
{{- define "millrace.url" -}}
{{- $root := first . }}
{{- if (get $root.Values.services (last .)).replicas -}}
https://{{ include "millrace.name" $root }}-{{ last . }}.{{ include "millrace.domain" $root }}:{{ include "millrace.port" (last .) }}
{{- end }}
{{- end }}

{{- define "millrace.tlsSecret" -}}
{{ .Values.tls.existingSecret | default (print (include "millrace.name" .) "-tls") }}
{{- end }}

{{- define "millrace.credentialsSecret" -}}
{{ .Values.credentials.existingSecret | default (print (include "millrace.name" .) "-credentials") }}
{{- end }}

{{/* The subject alternative names, as OpenSSL takes them. localhost is for `kubectl port-forward`. */}}
{{- define "millrace.certificateNames" -}}
{{- $namespace := .Release.Namespace }}
{{- $names := list "localhost" (include "millrace.name" .) (print "*." (include "millrace.domain" .)) (print "*." $namespace ".svc") }}
{{- $names = append $names (print "*." $namespace ".pod." .Values.clusterDomain) }}
{{- if .Values.external.type }}
{{- range prepend (until (int .Values.brokers.replicas)) "bootstrap" }}
{{- $names = append $names (replace "{id}" (toString .) $.Values.external.host) }}
{{- end }}
{{- end }}
{{- range $i, $name := concat $names .Values.tls.extraNames | uniq }}
{{- if $i }},{{ end }}{{ regexMatch "^[0-9.]+$" $name | ternary "IP" "DNS" }}:{{ $name }}
{{- end }}
{{- end }}
