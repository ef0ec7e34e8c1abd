{{- /* Rules that values.schema.json cannot express. */}}
{{- if lt (int .Values.brokers.replicas) (int .Values.brokers.voters) }}
{{- fail "brokers.replicas must be at least brokers.voters. For a new cluster of one broker, set both to 1." }}
{{- end }}
{{- if and (eq (int .Values.brokers.voters) 1) (gt (int .Values.brokers.replicas) 1) }}
{{- fail "Several brokers need at least 3 voters, because a single voter that loses its volume would start a second cluster." }}
{{- end }}
{{- if gt (len (include "millrace.name" .)) 44 }}
{{- fail "The name of the release is too long for the names of its Services: use at most 35 characters." }}
{{- end }}
{{- with .Values.external }}
{{- if and .type (not .host) }}
{{- fail "external.host must be the name under which clients reach the brokers." }}
{{- end }}
{{- if and .type (ne .type "NodePort") (not (contains "{id}" .host)) }}
{{- fail "external.host must contain {id}, because each broker needs an address of its own." }}
{{- end }}
{{- end }}
{{- if and .Values.tls.existingSecret .Values.tls.issuerRef }}
{{- fail "Set either tls.existingSecret or tls.issuerRef." }}
{{- end }}
{{- $identity := list "node.id" "broker.id" "process.roles" "log.dir" "log.dirs" "controller.quorum.voters" "controller.quorum.bootstrap.servers" }}
{{- range concat $identity (list "listeners" "advertised.listeners" "controller.listener.names" "admin.listener") }}
{{- if hasKey $.Values.brokers.config . }}
{{- fail (print "brokers.config must not have " . ", because the chart sets it.") }}
{{- end }}
{{- end }}
