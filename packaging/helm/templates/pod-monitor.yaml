{{- if .Values.podMonitor.enabled }}
{{- $labels := include "millrace.labels" (list . "broker") -}}
# A PodMonitor takes even the name of a user only from a Secret.
apiVersion: v1
kind: Secret
{{ include "millrace.metadata" (list . "-metrics-user" "broker") }}
data:
  name: {{ b64enc "millrace-metrics" }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "millrace.name" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ merge (fromJson $labels) .Values.podMonitor.labels | toJson }}
spec:
  selector:
    matchLabels: {{ $labels }}
  podMetricsEndpoints:
    - port: metrics
      scheme: https
      tlsConfig:
        serverName: {{ include "millrace.name" . }}.{{ include "millrace.domain" . }}
        ca: {secret: {name: {{ include "millrace.tlsSecret" . }}, key: ca.crt}}
      basicAuth:
        username: {name: {{ include "millrace.name" . }}-metrics-user, key: name}
        password: {name: {{ include "millrace.credentialsSecret" . }}, key: metrics}
      relabelings:
        # config/prometheus-alerts.yml expects one job for each cluster, with a name that begins with "millrace".
        - {targetLabel: job, replacement: "millrace/{{ .Release.Namespace }}/{{ .Release.Name }}"}
        - {targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
