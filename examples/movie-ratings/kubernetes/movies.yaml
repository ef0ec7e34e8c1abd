# Two instances of the application, in the namespace of a Helm release that is called millrace. README.md has the commands.
apiVersion: v1
kind: ConfigMap
metadata:
  name: movies
data:
  # Spring adds these settings to those in the jar, and fills in the environment variables.
  application.properties: |
    server.address=0.0.0.0
    spring.kafka.bootstrap-servers=millrace.${NAMESPACE}.svc.cluster.local:9092
    spring.kafka.security.protocol=SASL_SSL
    spring.kafka.properties.ssl.truststore.type=PEM
    spring.kafka.properties.ssl.truststore.location=/config/ca.crt
    spring.kafka.properties.sasl.mechanism=SCRAM-SHA-512
    spring.kafka.properties.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
      username="movies" password="${PASSWORD}";
    spring.kafka.streams.properties.application.server=${POD_IP}:8080
    # Kafka Streams does not leave its group when it stops, so the partitions of a deleted pod move only after this time.
    spring.kafka.streams.properties.session.timeout.ms=10000
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: movies
spec:
  replicas: 2
  selector:
    matchLabels: {app: movies}
  template:
    metadata:
      labels: {app: movies}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: movies
          image: registry.example.com/movies:1
          args: [--spring.config.additional-location=/config/]
          env:
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: PASSWORD, valueFrom: {secretKeyRef: {name: movies, key: password}}}
          # This request fails if Kafka Streams has stopped after an error.
          readinessProbe:
            httpGet: {path: /instances, port: 8080}
            periodSeconds: 2
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: /instances, port: 8080}
            timeoutSeconds: 5
            failureThreshold: 12
          resources:
            requests: {cpu: 100m, memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /config}
            - {name: state, mountPath: /tmp}
      volumes:
        - name: config
          projected:
            sources:
              - configMap: {name: movies}
              # The Secret also contains the private key of the brokers, which the application must not get.
              - secret: {name: millrace-tls, items: [{key: ca.crt, path: ca.crt}]}
        - {name: state, emptyDir: {}}
---
apiVersion: v1
kind: Service
metadata:
  name: movies
spec:
  selector: {app: movies}
  ports: [{port: 8080}]
