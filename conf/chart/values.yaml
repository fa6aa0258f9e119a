# docs/operating/kubernetes.md explains these values. values.schema.json refuses wrong ones.
# `helm upgrade --reuse-values` leaves out the values that an older chart lacked, so the templates work without them.
# The values in comments have no default here. An upgrade must name them to switch them off, so it loses none by mistake.

# For a parent chart. Of `global`, this chart reads imageRegistry, imagePullSecrets, storageClass and defaultStorageClass.
enabled: true  # for the `condition` of the dependency
nameOverride: ""  # follows the name of the release in all names; empty: the alias, or cobnut

# The image that `make image` or conf/Containerfile builds.
image:
  repository: cobnut
  tag: ""  # empty: appVersion of Chart.yaml
  pullPolicy: IfNotPresent
  pullSecrets: []  # names of Secrets

# The limits of each server. It starts a thread for each processor.
cpu: 1
memory: 1Gi
requests: {}  # cpu and memory, if they shall be below the limits

# Options of the server, by the tables of conf/reference.toml. Keys may take 75 % of `memory`, and none is evicted.
config: {}
  # memory: {maxmemory-policy: allkeys-lru}  # a cache
  # map:
  #   "page:*": {max-size: 40%, eviction: lru, ttl: 5m}
checkConfig: true  # a Job runs `cobnut --check-config` before each installation, upgrade and rollback

# A volume for each pod, with the data log. The log takes up to five times the size of the data.
persistence:
  enabled: true
  size: 8Gi
  storageClass: ""  # empty: the default class

# With a volume, what CONFIG SET, ACL SETUSER and MAP.SET change outlives a pod. It reaches all members of a failover group.
settings: {}
  # keep: true  # false: a new pod forgets such changes

# The masters send their AOF to a bucket. Further options, such as archive-endpoint, go into config.persistence.
archive: {}
  # url: ""  # s3://bucket/prefix, which no other release writes to; empty: no archive
  # secret: ""  # its key `credentials` is like ~/.aws/credentials; empty: the identity of serviceAccount.name

# A new release with restore.url only fills its volumes. An upgrade with an empty restore.url then starts the servers.
restore:
  url: ""  # an archive, which is read with archive.secret and the options in config.persistence
  until: ""  # such as 2027-01-05T14:02:10Z; empty: the newest point
  # history: ""  # only if the restore asks for it. A cluster has a table, by the numbers of its shards

# A local volume for cold values, which ends with its pod. Maps use it with `tier: true`.
tier:
  # size: ""  # at least 3Gi, of which the server takes 90 %; empty: no tier
  storageClass: ""  # a class of local SSDs; empty: an emptyDir on the machine's own disk

# You create these Secrets. So no password stands in the values, which Helm keeps with each release.
password:
  enabled: true  # false lets in everybody who reaches a pod
  secret: cobnut-password
  key: password
users:
  # secret: ""  # its key holds an ACL file; empty: no further users
  key: users.acl
tls: {}
  # secret: ""  # has tls.crt, tls.key and ca.crt; empty: no TLS
  # clientCertificates: false  # whether clients must show a certificate
stores: {}
  # secret: ""  # each of its keys is a file in /run/secrets/stores, for store-password-file and store-ca-file

# Replicas of one server, behind a Service for reads. They do not take over by themselves.
standby:
  # replicas: 0
  waitSeconds: 120  # how long a master that is told to stop goes on while its standbys are replaced; 0: not at all

# A failover group is one master and its replicas, which fail over without losing a write. Any Redis client can use it.
failover:
  enabled: false
  members: 3  # 3 to 7 pods, each with all keys
  # secret: ""  # the members log in to each other with its key `secret`; empty: the chart creates one
  sentinelPassword: true  # Sentinel's port asks for the password too; false lets in everybody who reaches it
  antiAffinity: required  # each pod needs a machine of its own; preferred: pods may share one
  networkPolicy: true  # closes the bus, and opens the other ports to all; false if you have a stricter policy

# A cluster has masters * (1 + backupCount + asyncBackupCount) pods.
cluster:
  enabled: false
  masters: 3
  backupCount: 1  # replicas of each master that have a write before it is answered
  asyncBackupCount: 0  # further replicas, for which no reply waits
  # secret: ""  # the nodes log in to each other with its key `secret`; empty: the chart creates one
  antiAffinity: required  # each pod needs a machine of its own; preferred: pods may share one
  networkPolicy: true  # closes the bus, and opens the other ports to all; false if you have a stricter policy
  domain: cluster.local  # the DNS domain of Kubernetes, also for standbys and a failover group
  jobSeconds: 3600  # how long a Job may take to give out or to move slots

# The pods spread evenly over the zones. A server reads its zone from this label of its pod.
zones:
  label: topology.kubernetes.io/zone
  spread: preferred  # required: a pod rather waits, and no machine without the label gets one

service:
  type: ClusterIP
  annotations: {}

serviceMonitor:
  enabled: false  # needs the Prometheus Operator
  labels: {}
  interval: 30s

# Each replaces the chart's own setting, unless it is empty.
podSecurityContext: {}
securityContext: {}  # of the containers
jobResources: {}

serviceAccount:
  name: ""  # of one that you have created; empty: the namespace's default
  mountToken: false  # the server needs none

# As in the spec of a pod. The volumes `data`, `config` and `secrets` are there already.
initContainers: []
sidecars: []  # they end after the server, on Kubernetes 1.29 and later
extraVolumes: []
extraVolumeMounts: []  # of the server

commonLabels: {}  # of every object and pod
priorityClassName: ""
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
