{{- if .Values.networkPolicy.enabled -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "millrace.metadata" (list . "" "") }}
spec:
  podSelector:
    matchLabels: {{ include "millrace.labels" (list . "") }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 9093}]
      from:
        - podSelector: {matchLabels: {{ include "millrace.labels" (list . "broker") }}}
    - ports: [{port: 9092}, {port: 9094}, {port: 9644}{{ range $role, $_ := .Values.services }}, {port: {{ include "millrace.port" $role }}}{{ end }}]
      {{- with .Values.networkPolicy.clients }}
      from:
        - podSelector: {matchLabels: {{ include "millrace.labels" (list $ "") }}}
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
