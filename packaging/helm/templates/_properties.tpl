{{/*
The configuration files. They reach a pod as environment variables, so a change restarts it.
They must not depend on the number of brokers, or scaling would restart all of them.
*/}}

{{/* The user's keys. toJson keeps Helm from writing a large number with an exponent. */}}
{{- define "millrace.properties" -}}
{{- range $key, $value := . }}
{{ $key }}={{ kindIs "string" $value | ternary (toString $value) (toJson $value) | replace "\\" "\\\\" | replace "\n" "\\n" }}
{{- end }}
{{- end }}

{{/* Arguments: the prefix of the keys, and the key of the password in the Secret ("": no login of its own). */}}
{{- define "millrace.login" -}}
{{- $prefix := first . -}}
{{ $prefix }}security.protocol=SASL_SSL
{{ $prefix }}ssl.truststore.location=/etc/millrace/tls/ca.crt
{{ $prefix }}sasl.mechanism=SCRAM-SHA-512
{{- with last . }}
{{ $prefix }}sasl.username={{ if ne . "admin" }}millrace-{{ end }}{{ . }}
{{ $prefix }}sasl.password=${file:/etc/millrace/credentials/{{ . }}}
{{- end }}
{{- end }}

{{/* For the command line. */}}
{{- define "millrace.clientProperties" -}}
bootstrap.servers={{ include "millrace.bootstrap" . }}
{{ include "millrace.login" (list "" "admin") }}
{{- range $key, $role := dict "schema.registry.url" "registry" "connect.url" "connect" "ksql.url" "sql" }}
{{- with include "millrace.url" (list $ $role) }}
{{ $key }}={{ . }}
{{- end }}
{{- end }}
{{- end }}

{{- define "millrace.serverProperties" -}}
ssl.key.location=/etc/millrace/tls/tls.key
ssl.certificate.location=/etc/millrace/tls/tls.crt
forwarded.address.secret=${file:/etc/millrace/credentials/forwarding}
{{- end }}

{{/* scripts/broker.sh replaces {id} and {node_port}. */}}
{{- define "millrace.brokerProperties" -}}
{{- $host := print (include "millrace.name" .) "-{id}." (include "millrace.domain" .) }}
{{- $external := .Values.external -}}
node.id={id}
process.roles=broker,controller
log.dirs=/var/lib/kafka/data
controller.quorum.bootstrap.servers=
{{- range until (int .Values.brokers.voters) }}{{ if . }},{{ end }}{{ replace "{id}" (toString .) $host }}:9093{{ end }}
controller.quorum.auto.join.enable=true
controlled.shutdown.wait.ms={{ mul 1000 .Values.brokers.stopWaitSeconds }}
listeners=INTERNAL://:9092,CONTROLLER://:9093{{ if $external.type }},EXTERNAL://:9094{{ end }}
advertised.listeners=INTERNAL://{{ $host }}:9092,CONTROLLER://{{ $host }}:9093
{{- if $external.type }},EXTERNAL://{{ $external.host }}:{{ eq $external.type "NodePort" | ternary "{node_port}" $external.port }}{{ end }}
listener.security.protocol.map=INTERNAL:SASL_SSL,CONTROLLER:SASL_SSL,EXTERNAL:SASL_SSL
controller.listener.names=CONTROLLER
admin.listener=0.0.0.0:9644
admin.security.protocol=SASL_SSL
{{ include "millrace.serverProperties" . }}
ssl.truststore.location=/etc/millrace/tls/ca.crt
sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256,PLAIN
sasl.mechanism.controller.protocol=SCRAM-SHA-512
sasl.username=millrace-node
sasl.password=${file:/etc/millrace/credentials/node}
bootstrap.users.file=/tmp/users
delegation.token.secret.key=${file:/etc/millrace/credentials/token}
authorizer.class.name=standard
super.users=User:admin;User:millrace-node;User:millrace-registry;User:millrace-connect;User:millrace-sql
{{- with get .Values.brokers.config "super.users" }};{{ . }}{{ end }}
{{- range $key, $value := omit .Values.objectStore "secretName" }}{{ with $value }}
remote.log.storage.{{ $key }}={{ . }}
{{- end }}{{ end }}
{{- if .Values.mirrors.secretName }}
mirror.secrets.dir=/etc/millrace/mirrors
{{- end }}
{{- include "millrace.properties" (omit .Values.brokers.config "super.users") }}
{{- end }}

{{/* How one service reaches another. Arguments: that one's role, the prefix of the keys, and the key of the own password. */}}
{{- define "millrace.link" -}}
{{- $prefix := index . 2 }}
{{- $login := last . }}
{{- with include "millrace.url" (slice . 0 2) }}
{{ $prefix }}.url={{ . }}
{{ $prefix }}.ssl.truststore.location=/etc/millrace/tls/ca.crt
{{- with $login }}
{{ $prefix }}.basic.auth.user.info=millrace-{{ . }}:${file:/etc/millrace/credentials/{{ . }}}
{{- end }}
{{- end }}
{{- end }}

{{/* Arguments: the role. scripts/service.sh replaces {pod}. */}}
{{- define "millrace.serviceProperties" -}}
{{- $root := first . }}
{{- $role := last . }}
{{- $host := print "{pod}." $root.Release.Namespace ".pod." $root.Values.clusterDomain -}}
bootstrap.servers={{ include "millrace.bootstrap" $root }}
listeners=https://0.0.0.0:{{ include "millrace.port" $role }}
authentication.method=BASIC
{{ include "millrace.serverProperties" $root }}
{{- if eq $role "registry" }}
host.name={{ $host }}
ssl.truststore.location=/etc/millrace/tls/ca.crt
{{ include "millrace.login" (list "kafkastore." $role) }}
{{- else if eq $role "connect" }}
rest.advertised.host.name={{ $host }}
{{ include "millrace.login" (list "" $role) }}
{{- include "millrace.link" (list $root "registry" "schema.registry" $role) }}
{{- else if eq $role "sql" }}
host.name={{ $host }}
ksql.streams.state.dir=/tmp/sql-state
{{ include "millrace.login" (list "" $role) }}
{{- include "millrace.link" (list $root "registry" "ksql.schema.registry" $role) }}
{{- include "millrace.link" (list $root "connect" "ksql.connect" "") }}
{{- else }}
{{ include "millrace.login" (list "client." "") }}
{{- include "millrace.link" (list $root "registry" "schema.registry" "") }}
{{- end }}
{{- if eq $role "console" }}
{{- include "millrace.link" (list $root "connect" "connect" "") }}
{{- include "millrace.link" (list $root "sql" "ksql" "") }}
{{- end }}
{{- include "millrace.properties" (get $root.Values.services $role).config }}
{{- end }}
