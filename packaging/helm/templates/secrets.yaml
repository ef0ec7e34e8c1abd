{{- $name := include "millrace.name" . }}
{{- $names := include "millrace.certificateNames" . }}
{{- $createsCertificate := not (or .Values.tls.existingSecret .Values.tls.issuerRef) }}
{{- $createsCredentials := not .Values.credentials.existingSecret }}
{{- if or $createsCertificate $createsCredentials }}
{{ include "millrace.job" (list . "secrets" "pre-install,pre-upgrade,pre-rollback" 1 2) }}
      {{- include "millrace.pod" (dict "root" . "values" .Values.jobs "passwords" (list "admin") "account" (print (include "millrace.name" .) "-jobs") "api" true "optional" true) | nindent 6 }}
        - {name: ca, secret: {secretName: {{ $name }}-ca, optional: true}}
      containers:
        {{- /* With the label app.kubernetes.io/instance, Argo CD would prune the Secrets. */}}
        {{- $env := dict "NAME" $name "NAMESPACE" .Release.Namespace "LABELS" (dict "app.kubernetes.io/part-of" $name | toJson) }}
        {{- $_ := set $env "CREATES_CREDENTIALS" ($createsCredentials | ternary "yes" "") }}
        {{- $_ := set $env "CERTIFICATE_NAMES" ($createsCertificate | ternary $names "") }}
        {{- include "millrace.container" (dict "root" . "values" .Values.jobs "name" "secrets" "api" true "env" $env) | nindent 8 }}
            - {name: ca, mountPath: /etc/millrace/ca}
{{- end }}
{{- with .Values.tls.issuerRef }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
{{ include "millrace.metadata" (list $ "" "broker") }}
spec:
  secretName: {{ $name }}-tls
  issuerRef: {{ toJson . }}
  commonName: {{ $name }}
  {{- range $field, $kind := dict "dnsNames" "DNS:" "ipAddresses" "IP:" }}
  {{- with regexFindAll (print $kind "[^,]+") $names -1 }}
  {{ $field }}: {{ toJson . | replace $kind "" }}
  {{- end }}
  {{- end }}
{{- end }}
