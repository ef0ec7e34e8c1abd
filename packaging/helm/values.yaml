# docs/start/kubernetes.md shows how to use these values.

image:
  # Build docker/Dockerfile, and push the image to a registry that your cluster can read.
  repository: millrace
  # Empty: the appVersion of the chart.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

clusterDomain: cluster.local

# For all pods. On OpenShift, set these three to null.
podSecurityContext:
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000

brokers:
  # Change it with `helm upgrade`, which moves the data. Do not use `kubectl scale`.
  replicas: 3
  # This many brokers, counted from the first, vote in the metadata quorum: 3 or 5, or 1 for a single broker.
  # With 1, new topics have one replica by default, and otherwise three.
  voters: 3
  # Broker keys (docs/reference/configuration.md). A change restarts the brokers, one at a time.
  config: {}
  # A broker that is told to stop waits for at most this long until the others can do without it.
  stopWaitSeconds: 600
  # The rate at which each broker copies the replicas that are being moved, per second.
  moveThrottle: 50MB
  # This label of a Kubernetes node becomes broker.rack. Reading it needs a ClusterRole; "" turns that off.
  rackLabel: topology.kubernetes.io/zone
  # Two brokers on one node would fail together. Set false to try the chart on fewer nodes than brokers.
  requireSeparateNodes: true
  # true: the pods start without their brokers, so that you can repair the data directories.
  maintenance: false
  storage:
    size: 20Gi
    # Empty: the default class.
    className: ""
  resources:
    requests: {cpu: 250m, memory: 512Mi}
    limits: {memory: 2Gi}
  # The account to which a cloud binds the brokers' role. Connect has its own, in services.connect.serviceAccount.
  serviceAccount: &account
    # Empty: RELEASE-broker, and RELEASE-connect for Connect.
    name: ""
    # false: the account exists already.
    create: true
    # Such as eks.amazonaws.com/role-arn, iam.gke.io/gcp-service-account or azure.workload.identity/client-id.
    annotations: {}
  # The brokers, each service and the jobs also take nodeSelector, tolerations, priorityClassName, podAnnotations, env,
  # volumes and volumeMounts.

# A bucket for backups and tiered storage (docs/operating/backup.md). Its other keys belong in brokers.config.
objectStore:
  # s3://BUCKET/PREFIX, gs://BUCKET/PREFIX or abfss://CONTAINER@ACCOUNT.dfs.core.windows.net/PREFIX. Empty: no object store.
  url: ""
  # Only for S3.
  region: ""
  # The address of a store other than the cloud's own.
  endpoint: ""
  # A Secret whose keys become variables, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AZURE_STORAGE_KEY.
  # Empty: the role of brokers.serviceAccount.
  secretName: ""

# For mirrors of clusters that need TLS or a login (docs/operating/mirrors.md).
mirrors:
  # A Secret with a key NAME.properties for each `millrace mirror create --secrets NAME`. Its other keys, such as certificates
  # and keytabs, become files in /etc/millrace/mirrors.
  secretName: ""

# Moves replicas when a broker is added, is lost or fills up (docs/operating/balancing.md).
balancer:
  enabled: true
  interval: 30s
  lostAfter: 30m
  diskLimitPercent: 80

# The jobs that Helm runs before and after an installation or an upgrade. The balancer's pod has the same settings.
jobs:
  resources:
    requests: {cpu: 10m, memory: 64Mi}
    limits: {memory: 512Mi}

# `config` has the keys of the service. With 0 replicas, a service is not installed.
services:
  registry: &service
    replicas: 1
    config: {}
    resources:
      requests: {cpu: 50m, memory: 128Mi}
      limits: {memory: 2Gi}
  rest: *service
  connect:
    <<: *service
    serviceAccount: *account
  sql: *service
  console: *service

# By default, a job creates a certificate authority and a certificate, and keeps them in Secrets.
tls:
  # A Secret with tls.crt, tls.key and ca.crt.
  existingSecret: ""
  # A cert-manager issuer that provides ca.crt, such as {name: my-ca, kind: ClusterIssuer}.
  issuerRef: {}
  # Further DNS names or IPv4 addresses for the certificate.
  extraNames: []

# By default, a job creates random passwords once, and keeps them in a Secret.
credentials:
  # A Secret with the keys admin, node, registry, connect, sql, metrics, token and forwarding.
  existingSecret: ""

# Access for clients outside Kubernetes. Each broker gets a Service, and one more is for the first connection.
external:
  # NodePort, LoadBalancer, or ClusterIP behind a proxy that routes by the TLS server name. Empty: no access.
  type: ""
  # The name under which clients reach a broker. {id} stands for its id, or for "bootstrap".
  host: ""
  # The port that clients use. With NodePort, it is that of the first connection, and broker N has port + 1 + N.
  port: 31090
  # For these Services. {id} is replaced in the values.
  annotations: {}
  loadBalancerSourceRanges: []

# Users, each with the Secret that has the password: {alice: {secret: alice-login, key: password}}
users: {}

# The sections of a file for `millrace apply` (docs/guides/apply.md).
topics: {}
acls: []
quotas: []
schemas: {}
connectors: {}
apply:
  # What an upgrade deletes if the values do not have it: topics, topic-configs, acls, quotas, schemas, connectors.
  prune: []
  # Whether an upgrade may delete records, by pruning a topic or by a shorter retention.
  deleteRecords: false

networkPolicy:
  # Only brokers can reach the port for the traffic between brokers.
  enabled: true
  # Who else may connect to the other ports, as the `from` of a NetworkPolicy. Empty: everyone.
  clients: []

podMonitor:
  # Needs the Prometheus Operator.
  enabled: false
  labels: {}
