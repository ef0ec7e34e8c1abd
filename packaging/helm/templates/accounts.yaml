{{- $name := include "millrace.name" . }}
{{- /* The first job runs before Helm installs anything, so its account is a hook, too. */}}
{{- $hook := dict "helm.sh/hook" "pre-install,pre-upgrade,pre-rollback" "helm.sh/hook-weight" "-1" | toJson -}}
apiVersion: v1
kind: ServiceAccount
{{ include "millrace.metadata" (list . "-jobs" "job") }}
  annotations: {{ $hook }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "millrace.metadata" (list . "-jobs" "job") }}
  annotations: {{ $hook }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ $name }}], verbs: [get]}
  - {apiGroups: [""], resources: [pods], resourceNames: [{{ $name }}-{{ .Values.brokers.replicas }}], verbs: [get]}
  - {apiGroups: [batch], resources: [jobs], resourceNames: [{{ $name }}-provision, {{ $name }}-rollback], verbs: [get, delete]}
  {{- if not (and .Values.credentials.existingSecret (or .Values.tls.existingSecret .Values.tls.issuerRef)) }}
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{ $name }}-tls], verbs: [update]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ include "millrace.metadata" (list . "-jobs" "job") }}
  annotations: {{ $hook }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-jobs}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-jobs, namespace: {{ quote .Release.Namespace }}}
{{- range $role, $values := merge (dict "broker" .Values.brokers) .Values.services }}
{{- if and $values.replicas $values.serviceAccount (dig "serviceAccount" "create" true $values) }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "millrace.account" (list $ $role $values) | quote }}
  labels: {{ include "millrace.labels" (list $ $role) }}
  annotations: {{ $values.serviceAccount.annotations | default dict | toJson }}
{{- end }}
{{- end }}
{{- if .Values.brokers.rackLabel }}
{{- $role := print .Release.Namespace ":" $name "-rack" | quote }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: {{ $role }}, labels: {{ include "millrace.labels" (list . "broker") }}}
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: {{ $role }}, labels: {{ include "millrace.labels" (list . "broker") }}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $role }}}
subjects:
  - {kind: ServiceAccount, name: {{ include "millrace.account" (list . "broker" .Values.brokers) | quote }}, namespace: {{ quote .Release.Namespace }}}
{{- end }}
