{{/* The name of a component's ServiceAccount; empty if it has none. Arguments: the role, and the component's values. */}}
{{- define "millrace.account" -}}
{{- with (last .).serviceAccount }}{{ .name | default (print (include "millrace.name" (first $)) "-" (index $ 1)) }}{{ end }}
{{- end }}

{{/* The labels of a pod. Azure gives its workload identity only to pods that ask for it. Arguments: as above. */}}
{{- define "millrace.podLabels" -}}
{{- $labels := include "millrace.labels" (list (first .) (index . 1)) | fromYaml }}
{{- if hasKey (((last .).serviceAccount).annotations | default dict) "azure.workload.identity/client-id" }}
{{- $_ := set $labels "azure.workload.identity/use" "true" }}
{{- end }}
{{- toJson $labels }}
{{- end }}

{{/*
What all pods have in common. It ends with the list of volumes, so that the caller can add more. Takes a dict:
  root       the chart's context
  values     those of the brokers, of a service or of the jobs
  passwords  the keys of the credentials that the pod may read
  account    the name of the pod's ServiceAccount, if it has one
  api        true if a container calls Kubernetes
  optional   true if the Secrets may not exist yet
*/}}
{{- define "millrace.pod" -}}
enableServiceLinks: false
automountServiceAccountToken: false
{{- with .account }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- with .root.Values.image.pullSecrets }}
imagePullSecrets: {{ toJson . }}
{{- end }}
{{- with pick .values "nodeSelector" "tolerations" "priorityClassName" }}
{{ toYaml . }}
{{- end }}
dnsConfig:
  options: [{name: ndots, value: "3"}]
securityContext:
  {{- $restricted := dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault") "fsGroupChangePolicy" "OnRootMismatch" }}
  {{- mergeOverwrite $restricted .root.Values.podSecurityContext | toYaml | nindent 2 }}
volumes:
  - {name: tmp, emptyDir: {}}
  - name: tls
    secret: {secretName: {{ include "millrace.tlsSecret" .root }}, defaultMode: 0440, optional: {{ .optional | default false }}}
  - name: credentials
    secret:
      secretName: {{ include "millrace.credentialsSecret" .root }}
      defaultMode: 0440
      optional: {{ .optional | default false }}
      items:
        {{- range .passwords }}
        - {key: {{ . }}, path: {{ . }}}
        {{- end }}
  {{- if .api }}
  - name: api
    projected:
      sources:
        - serviceAccountToken: {path: token}
        - configMap: {name: kube-root-ca.crt}
  {{- end }}
  {{- range .values.volumes }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{/*
A container that runs scripts/NAME.sh. It ends with the list of mounts. Takes a dict with `root`, `values`, and:
  name    of the container and of the script
  env     variables with their values
  fields  variables with the fields of the pod that they show
  admin   true if the command line is to be logged in as admin
  secret  a Secret whose keys become variables
  api     true if the script calls Kubernetes
Kubernetes reads $$ as $ in a variable, so each $ is doubled.
*/}}
{{- define "millrace.container" -}}
{{- $env := .env -}}
- name: {{ .name }}
  image: {{ print .root.Values.image.repository ":" (.root.Values.image.tag | default .root.Chart.AppVersion) | quote }}
  imagePullPolicy: {{ .root.Values.image.pullPolicy }}
  command:
    - bash
    - -euo
    - pipefail
    - -c
    - |
      umask 007
      {{- if .admin }}
      {{- $_ := set $env "CLIENT_PROPERTIES" (include "millrace.clientProperties" .root) }}
      {{- $_ := set $env "MILLRACE_COMMAND_CONFIG" "/tmp/client.properties" }}
      echo "$CLIENT_PROPERTIES" >"$MILLRACE_COMMAND_CONFIG"
      {{- end }}
      {{- if .api }}{{ .root.Files.Get "scripts/api.sh" | nindent 6 }}{{ end }}
      {{- .root.Files.Get (print "scripts/" .name ".sh") | trim | nindent 6 }}
    - {{ .name }}
  env:
    {{- range $name, $value := $env }}
    - {name: {{ $name }}, value: {{ toString $value | replace "$" "$$" | quote }}}
    {{- end }}
    {{- range $name, $path := .fields }}
    - {name: {{ $name }}, valueFrom: {fieldRef: {fieldPath: {{ quote $path }}}}}
    {{- end }}
    {{- range .values.env }}
    - {{ toJson . }}
    {{- end }}
  {{- with .secret }}
  envFrom: [{secretRef: {name: {{ quote . }}}}]
  {{- end }}
  resources: {{ toJson .values.resources }}
  terminationMessagePolicy: FallbackToLogsOnError
  securityContext:
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities: {drop: [ALL]}
  volumeMounts:
    - {name: tmp, mountPath: /tmp}
    - {name: tls, mountPath: /etc/millrace/tls}
    - {name: credentials, mountPath: /etc/millrace/credentials}
    {{- if .api }}
    - {name: api, mountPath: /var/run/api}
    {{- end }}
    {{- range .values.volumeMounts }}
    - {{ toJson . }}
    {{- end }}
{{- end }}

{{/* A Job of a Helm hook, up to the spec of its pod. Arguments: the name, the hooks, the weight, the number of retries. */}}
{{- define "millrace.job" -}}
{{- $root := first . -}}
apiVersion: batch/v1
kind: Job
{{ include "millrace.metadata" (list $root (print "-" (index . 1)) "job") }}
  annotations:
    helm.sh/hook: {{ index . 2 }}
    helm.sh/hook-weight: {{ index . 3 | quote }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: {{ last . }}
  template:
    metadata:
      labels: {{ include "millrace.labels" (list $root "job") }}
      annotations: {{ $root.Values.jobs.podAnnotations | default dict | toJson }}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
{{- end }}
