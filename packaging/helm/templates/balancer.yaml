{{- $balancer := .Values.balancer }}
{{- if $balancer.enabled }}
{{- $labels := include "millrace.labels" (list . "balancer") -}}
apiVersion: apps/v1
kind: Deployment
{{ include "millrace.metadata" (list . "-balancer" "balancer") }}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ $labels }}
      annotations: {{ .Values.jobs.podAnnotations | default dict | toJson }}
    spec:
      {{- include "millrace.pod" (dict "root" . "values" .Values.jobs "passwords" (list "admin")) | nindent 6 }}
      containers:
        {{- $env := dict "THROTTLE" .Values.brokers.moveThrottle "INTERVAL" $balancer.interval "LOST_AFTER" $balancer.lostAfter "DISK_LIMIT" $balancer.diskLimitPercent }}
        {{- include "millrace.container" (dict "root" . "values" .Values.jobs "name" "balancer" "admin" true "env" $env) | nindent 8 }}
{{- end }}
