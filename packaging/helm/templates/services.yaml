{{- range $role, $service := .Values.services }}
{{- if $service.replicas }}
{{- $labels := include "millrace.labels" (list $ $role) }}
{{- $port := include "millrace.port" $role }}
{{- /* The proxy and the console use the logins of their callers. */}}
{{- $passwords := has $role (list "rest" "console") | ternary (list "forwarding") (list "forwarding" $role) }}
---
apiVersion: apps/v1
kind: Deployment
{{ include "millrace.metadata" (list $ (print "-" $role) $role) }}
spec:
  replicas: {{ $service.replicas }}
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ include "millrace.podLabels" (list $ $role $service) }}
      annotations: {{ $service.podAnnotations | default dict | toJson }}
    spec:
      {{- include "millrace.pod" (dict "root" $ "values" $service "passwords" $passwords "account" (include "millrace.account" (list $ $role $service))) | nindent 6 }}
      containers:
        {{- $env := dict "ROLE" $role "PROPERTIES" (include "millrace.serviceProperties" (list $ $role)) }}
        {{- include "millrace.container" (dict "root" $ "values" $service "name" "service" "env" $env "fields" (dict "POD_IP" "status.podIP")) | nindent 8 }}
          ports:
            - {name: https, containerPort: {{ $port }}}
          readinessProbe:
            httpGet: {path: /health, port: https, scheme: HTTPS}
            periodSeconds: 3
            timeoutSeconds: 5
---
apiVersion: v1
kind: Service
{{ include "millrace.metadata" (list $ (print "-" $role) $role) }}
spec:
  selector: {{ $labels }}
  {{- if has $role (list "rest" "console") }}
  # A consumer of the proxy, and a session of the console, exist in only one instance.
  sessionAffinity: ClientIP
  {{- end }}
  ports:
    - {name: https, port: {{ $port }}}
{{- end }}
{{- end }}
