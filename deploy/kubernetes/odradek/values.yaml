# Number of nodes. More can be added at any time; to remove one, move its partitions away first.
replicas: 3
# Number of nodes, counted from the first, that form the metadata quorum of a new cluster: 1, 3 or
# 5. Do not change it afterwards.
controllers: 3

image:
  repository: odradek
  tag: "" # empty: the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Configuration keys, as in server.properties. A change restarts the nodes one after the other.
# A value can be a YAML list. Quote integers of 16 or more digits, which Helm would round.
# default.replication.factor is 3, or the number of nodes if there are fewer.
config:
  min.insync.replicas: 2

rack:
  # Label of the pod whose value becomes broker.rack. For a rack per zone, use
  # topology.kubernetes.io/zone, which Kubernetes 1.35 and later copy from the pod's machine.
  podLabel: ""

# To add or remove these Secrets in a running cluster, see docs/kubernetes.md.
security:
  # Name of a Secret with the files that `odradek secure` writes for a node. Empty: no encryption and no passwords.
  secret: ""
  # Name of a Secret with tls-combined.pem and ca.crt, as cert-manager writes them. They replace the
  # certificates in security.secret.
  certificate: ""
  # With both Secrets: the subject of that certificate as a principal, such as CN=kafka,O=Acme. The nodes use it, so the chart makes it and
  # admin the super.users, unless config sets these. Empty: the certificate must have commonName node and no other subject attribute.
  certificateSubject: ""

storage:
  size: 10Gi
  className: "" # empty: the cluster's default
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}

# Access from outside the Kubernetes cluster. Each node gets its own external address.
external:
  enabled: false
  # Without security.secret, everyone who reaches these addresses has full control, so the chart requires this to be true.
  allowUnauthenticated: false
  # LoadBalancer: one for each node, which clients reach as NAME-N.DOMAIN (external-dns makes these names from the services' annotations).
  # NodePort: the address of the machine that a node runs on, with the same port on all; each node then needs a machine of its own.
  type: LoadBalancer
  port: 9094
  domain: "" # for LoadBalancer
  nodePort: 30094
  annotations: {}

# Port for metrics, probes, the console and the schema registry. In a secured cluster that enables one of the last two, it is
# encrypted, and probes and scrape annotations use HTTPS. metrics.listen in config takes precedence: :9404 or https://:9404.
metricsPort: 9404

maintenance:
  # IDs of nodes whose pods start without the broker and with a shell, for work on their data. While
  # this is set, changes apply only to pods that you delete.
  nodes: []
  image: "" # empty: the image above, with -shell appended to its tag

serviceAccount:
  create: false
  name: "" # empty: the StatefulSet's name if it is created, and otherwise the namespace's default
  annotations: {} # such as eks.amazonaws.com/role-arn

# Additions to the pod and its container, in Kubernetes' format.
env: []
envFrom: []
extraVolumes: []
extraVolumeMounts: []

# Where the platform assigns IDs, set runAsUser, runAsGroup and fsGroup to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}

# Number of nodes that may be down at the same time while machines are drained.
maxUnavailable: 1
clusterDomain: cluster.local
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
# If empty, nodes are spread over the available machines and zones.
topologySpreadConstraints: []
priorityClassName: ""
# A clean stop of 4,000 busy partitions can take a minute on a volume with 3,000 IOPS.
terminationGracePeriodSeconds: 120
