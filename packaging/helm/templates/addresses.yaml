{{- $name := include "millrace.name" . }}
{{- $external := .Values.external }}
{{- /*
Each broker has a Service, whose address stays the same when the pod is replaced. Neither the other brokers nor the clients then
wait for a DNS cache, or reach another broker that has got the pod's old address. The first Service is for bootstrapping.
*/}}
{{- range $number, $id := prepend (until (int .Values.brokers.replicas)) "bootstrap" }}
{{- $isBroker := gt $number 0 }}
{{- $suffix := $isBroker | ternary (print "-" $id) "" }}
{{- $selector := include "millrace.labels" (list $ "broker") | fromJson }}
{{- if $isBroker }}{{ $_ := set $selector "statefulset.kubernetes.io/pod-name" (print $name $suffix) }}{{ end }}
---
apiVersion: v1
kind: Service
{{ include "millrace.metadata" (list $ $suffix "broker") }}
spec:
  selector: {{ toJson $selector }}
  publishNotReadyAddresses: {{ $isBroker }}
  ports:
    - {name: kafka, port: 9092}
    {{- if $isBroker }}
    - {name: nodes, port: 9093}
    {{- end }}
{{- if $external.type }}
---
apiVersion: v1
kind: Service
{{ include "millrace.metadata" (list $ (print "-external" $suffix) "broker") }}
  annotations: {{ toJson $external.annotations | replace "{id}" (toString $id) }}
spec:
  type: {{ $external.type }}
  selector: {{ toJson $selector }}
  publishNotReadyAddresses: {{ $isBroker }}
  {{- with $external.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  ports:
    - name: kafka
      port: {{ $external.port }}
      targetPort: external
      {{- if eq $external.type "NodePort" }}
      nodePort: {{ add $external.port $number }}
      {{- end }}
{{- end }}
{{- end }}
