# docs/guides/KUBERNETES.md explains these values, and values.schema.json checks them.

# 1, or 3 and more. From three pods on, each file has three copies and any one pod may fail.
# A cluster that begins with six or more uses erasure coding, and any two may fail (docs/guides/REDUNDANCY.md).
replicaCount: 3
# How many of the first pods run a SuperNode: 3 or 5. Default: 5 if the cluster begins with six or more pods, else 3.
superNodes: null

image:
  # Build it from deploy/docker/Dockerfile, and push it to your registry.
  repository: quorumfs
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []
fullnameOverride: ""
clusterDomain: cluster.local

# The secret that the pods share. It gives the rights of the cluster's administrator.
secret:
  # A Secret of your own, with the output of `quorumfs secret`. Default: the chart generates one, and keeps it.
  existingSecret: ""
  key: secret

# One volume for each pod. A StatefulSet cannot change these later.
persistence:
  size: 20Gi
  storageClass: ""

# As in docs/guides/APPLY.md:
#   - { name: uploads, versioning: "on" }
buckets: []
notificationTargets: []
# A key that you remove from here is disabled. Each key gets a Secret, FULLNAME-key-NAME, unless it names one of yours:
#   - { name: app, allow: ["all:uploads"] }
#   - { name: ci, allow: ["read:uploads"], existingSecret: ci, accessKeyKey: user, secretKeyKey: password }
keys: []
# The Job that applies them.
apply:
  # Also delete the keys made by hand, and the empty buckets and bucket settings that the values do not name.
  prune: false
  # false: an ordinary Job, for a parent chart whose pods get ready only once the buckets exist.
  hook: true
  # An account that may get and patch the ConfigMap FULLNAME-authority. Default: the chart makes one.
  serviceAccountName: ""

# Before an upgrade or a rollback, wait this long for pods that are down, and then fail instead of stopping another one.
awaitPods:
  enabled: true
  seconds: 120

s3:
  # Serve plain HTTP too, so that files can be read on the network. HTTPS always works, on the same port. Default: false.
  # allowHttp: true
  # The address in share links. Default: that of the Ingress, or else of the Service.
  publicUrl: ""
  # A Secret of type kubernetes.io/tls for HTTPS. Default: a certificate of the cluster's own authority.
  tlsSecret: ""

service:
  type: ClusterIP
  annotations: {}

# An Ingress is created for each that has a host. Without a tlsSecret, it has the controller's default certificate.
ingress:
  s3: { host: "", className: "", tlsSecret: "", annotations: {} }
  console: { host: "", className: "", tlsSecret: "", annotations: {} }

# These need the Prometheus Operator.
metrics:
  serviceMonitor: false
  alerts: false
  # For both, so that your Prometheus selects them.
  labels: {}
  # A Secret with the certificate of the cluster's authority under ca.crt. Default: the ConfigMap FULLNAME-authority.
  caSecret: ""
  # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for the key helm-prometheus. Default: a generated one.
  existingSecret: ""

# Further flags of quorumfs-server, such as { log-level: debug }.
settings: {}
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# Set no CPU limit: a throttled SuperNode loses its leader.
resources:
  requests: { cpu: 500m, memory: 1Gi }

# required: never two pods on one machine. preferred: also runs where there are fewer machines than pods.
antiAffinity: required
# Replaces antiAffinity.
affinity: {}
topologySpreadConstraints: []
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
podLabels: {}
podDisruptionBudget: true

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
