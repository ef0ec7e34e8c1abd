{{- $name := include "millrace.name" . }}
{{- $jobs := .Values.jobs }}
{{- $env := dict "BROKERS" .Values.brokers.replicas "VOTERS" .Values.brokers.voters "THROTTLE" .Values.brokers.moveThrottle }}
{{- $_ := set $env "STATEFUL_SET" (print "/apis/apps/v1/namespaces/" .Release.Namespace "/statefulsets/" $name) }}
{{- $_ := set $env "FIRST_SURPLUS_POD" (print "/api/v1/namespaces/" .Release.Namespace "/pods/" $name "-" .Values.brokers.replicas) }}
{{- $_ := set $env "JOBS" (print "/apis/batch/v1/namespaces/" .Release.Namespace "/jobs/" $name) }}
{{- $_ := set $env "SCALE_OPTION" (.Values.balancer.enabled | ternary "--no-rebalance" "") }}
{{- $urls := list }}
{{- range $role, $_ := .Values.services }}{{ $urls = append $urls (include "millrace.url" (list $ $role)) }}{{ end }}
{{- $_ := set $env "SERVICE_URLS" (join " " $urls) }}
{{- $scraping := dict "principal" "User:millrace-metrics" "resource_type" "cluster" "operations" (list "describe_configs") }}
{{- $manifest := dict "topics" .Values.topics "acls" (append .Values.acls $scraping) }}
{{- range $section, $content := pick .Values "quotas" "schemas" "connectors" }}
{{- if or $content (has $section $.Values.apply.prune) }}{{ $_ := set $manifest $section $content }}{{ end }}
{{- end -}}
# This is a Secret because the settings of a connector can contain passwords.
apiVersion: v1
kind: Secret
{{ include "millrace.metadata" (list . "-manifest" "job") }}
data:
  manifest.yaml: {{ toPrettyJson $manifest | b64enc }}
---
{{ include "millrace.job" (list . "drain" "pre-upgrade,pre-rollback" 0 0) }}
      {{- include "millrace.pod" (dict "root" . "values" $jobs "passwords" (list "admin") "account" (print (include "millrace.name" .) "-jobs") "api" true "optional" true) | nindent 6 }}
      containers:
        {{- include "millrace.container" (dict "root" . "values" $jobs "name" "drain" "admin" true "api" true "env" $env) | nindent 8 }}
---
{{ include "millrace.job" (list . "provision" "post-install,post-upgrade" 0 2) }}
      {{- include "millrace.pod" (dict "root" . "values" $jobs "passwords" (list "admin") "account" (print (include "millrace.name" .) "-jobs") "api" true) | nindent 6 }}
        - {name: manifest, secret: {secretName: {{ $name }}-manifest}}
        - name: users
          projected:
            sources:
              {{- range $user, $login := .Values.users }}
              - secret: {name: {{ quote $login.secret }}, items: [{key: {{ $login.key | default "password" | quote }}, path: {{ quote $user }}}]}
              {{- else }} []
              {{- end }}
      containers:
        {{- include "millrace.container" (dict "root" . "values" $jobs "name" "provision" "admin" true "api" true "env" $env) | nindent 8 }}
            - {name: manifest, mountPath: /etc/millrace/manifest}
            - {name: users, mountPath: /etc/millrace/users}
          args: [{{ range .Values.apply.prune }}"--prune={{ . }}", {{ end }}{{ if .Values.apply.deleteRecords }}"--delete-records"{{ end }}]
---
{{ include "millrace.job" (list . "rollback" "post-rollback" 0 2) }}
      {{- include "millrace.pod" (dict "root" . "values" $jobs "passwords" (list "admin") "account" (print (include "millrace.name" .) "-jobs") "api" true) | nindent 6 }}
      containers:
        {{- include "millrace.container" (dict "root" . "values" $jobs "name" "provision" "admin" true "api" true "env" $env) | nindent 8 }}
---
{{ include "millrace.job" (list . "test" "test" 0 0) }}
      {{- include "millrace.pod" (dict "root" . "values" $jobs "passwords" (list "admin")) | nindent 6 }}
      containers:
        {{- include "millrace.container" (dict "root" . "values" $jobs "name" "test" "admin" true "env" $env) | nindent 8 }}
