{{- $brokers := .Values.brokers }}
{{- $labels := include "millrace.labels" (list . "broker") -}}
apiVersion: apps/v1
kind: StatefulSet
{{ include "millrace.metadata" (list . "" "broker") }}
spec:
  replicas: {{ $brokers.replicas }}
  serviceName: {{ include "millrace.name" . }}
  # No broker is ready before a majority of the voters runs.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ include "millrace.podLabels" (list . "broker" $brokers) }}
      annotations: {{ merge (dict "kubectl.kubernetes.io/default-container" "broker") ($brokers.podAnnotations | default dict) | toJson }}
    spec:
      # After its wait, the broker needs time to hand its partitions over and to close its logs.
      terminationGracePeriodSeconds: {{ add $brokers.stopWaitSeconds 120 }}
      {{- $passwords := list "admin" "node" "registry" "connect" "sql" "metrics" "token" "forwarding" }}
      {{- include "millrace.pod" (dict "root" . "values" $brokers "passwords" $passwords "account" (include "millrace.account" (list . "broker" $brokers)) "api" $brokers.rackLabel) | nindent 6 }}
        {{- with .Values.mirrors.secretName }}
        - {name: mirrors, secret: {secretName: {{ quote . }}, defaultMode: 0440}}
        {{- end }}
      topologySpreadConstraints:
        {{- range list "kubernetes.io/hostname" $brokers.rackLabel | compact | uniq }}
        - {topologyKey: {{ . }}, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {{ $labels }}}}
        {{- end }}
      affinity:
        podAntiAffinity:
          {{- if $brokers.requireSeparateNodes }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {{ $labels }}}}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {{ $labels }}}}
          {{- end }}
      {{- with $brokers.rackLabel }}
      initContainers:
        {{- $fields := dict "NODE_NAME" "spec.nodeName" }}
        {{- include "millrace.container" (dict "root" $ "values" $brokers "name" "rack" "api" true "env" (dict "RACK_LABEL" .) "fields" $fields) | nindent 8 }}
      {{- end }}
      containers:
        {{- $env := dict "PROPERTIES" (include "millrace.brokerProperties" .) "MILLRACE_CONFIG" "/tmp/millrace.properties" "EXTERNAL_PORT" .Values.external.port }}
        {{- $_ := set $env "MAINTENANCE" $brokers.maintenance }}
        {{- $fields := dict "POD_INDEX" "metadata.labels['apps.kubernetes.io/pod-index']" }}
        {{- include "millrace.container" (dict "root" . "values" $brokers "name" "broker" "admin" true "secret" .Values.objectStore.secretName "env" $env "fields" $fields) | nindent 8 }}
            - {name: data, mountPath: /var/lib/kafka/data}
            {{- if .Values.mirrors.secretName }}
            - {name: mirrors, mountPath: /etc/millrace/mirrors}
            {{- end }}
          ports:
            - {name: kafka, containerPort: 9092}
            - {name: nodes, containerPort: 9093}
            - {name: external, containerPort: 9094}
            - {name: metrics, containerPort: 9644}
          readinessProbe:
            httpGet: {path: /ready, port: metrics, scheme: HTTPS}
            periodSeconds: 1
            timeoutSeconds: 5
          {{- if not $brokers.maintenance }}
          # /health also reports faults of other nodes, which a restart of this one would make worse.
          livenessProbe:
            tcpSocket: {port: metrics}
            timeoutSeconds: 5
            failureThreshold: 6
          {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $brokers.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ $brokers.storage.size }}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "millrace.metadata" (list . "" "broker") }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ $labels }}
