# One server of Cobnut with a volume, for Kubernetes without Helm. docs/operating/kubernetes.md says how to use it.
# `make docs` generates this file from conf/chart: edit a copy. Sum of both: e5ef548496e170b3
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: cobnut
  labels:
    "app.kubernetes.io/instance": "cobnut"
    "app.kubernetes.io/name": "cobnut"
data:
  cobnut.toml: |
    [monitoring]
    http-bind = ["*","-::*"]
    http-port = 9121
    [network]
    bind = ["*","-::*"]
    port = 6379
    [persistence]
    appendonly = true
    [process]
    dir = "/var/lib/cobnut"
    [redis]
    cluster-enabled = false
    [security]
    protected-mode = true
---
# For clients. It leads to pods that are ready.
apiVersion: v1
kind: Service
metadata:
  name: cobnut
  labels:
    "app.kubernetes.io/instance": "cobnut"
    "app.kubernetes.io/name": "cobnut"
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: cobnut
    app.kubernetes.io/instance: "cobnut"
    app.kubernetes.io/component: server
  ports:
    - {name: redis, port: 6379, targetPort: redis}
---
# Gives each pod a name in DNS, also while it loads: other nodes and Prometheus must find it then.
apiVersion: v1
kind: Service
metadata:
  name: cobnut-pods
  labels:
    "app.kubernetes.io/component": "server"
    "app.kubernetes.io/instance": "cobnut"
    "app.kubernetes.io/name": "cobnut"
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: cobnut
    app.kubernetes.io/instance: "cobnut"
    app.kubernetes.io/component: server
  ports:
    - {name: redis, port: 6379, targetPort: redis}
    - {name: http, port: 9121, targetPort: http}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: cobnut
  labels:
    "app.kubernetes.io/instance": "cobnut"
    "app.kubernetes.io/name": "cobnut"
  annotations:
    cobnut/chart: "cobnut"
spec:
  replicas: 1
  serviceName: cobnut-pods
  # No pod waits for another: a replica is not ready without its master, which may have a higher number.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: cobnut
      app.kubernetes.io/instance: "cobnut"
      app.kubernetes.io/component: server
  template:
    metadata:
      labels:
        "app.kubernetes.io/component": "server"
        "app.kubernetes.io/instance": "cobnut"
        "app.kubernetes.io/name": "cobnut"
      annotations:
        "checksum/config": "f0188cc1146987f4852a61ce69ad0598fb2c168dc68c7005c9c96532844c2ce0"
        "prometheus.io/path": "/metrics"
        "prometheus.io/port": "9121"
        "prometheus.io/scrape": "true"
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 120  # a stop waits for stores and for the disk
      containers:
        - name: cobnut
          image: "cobnut:0.8.0"
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          command:
            - sh
            - -ec
            - |
              # Gives the server its password on standard input. Each byte is written as \xNN, so none is taken for syntax.
              password=$(cat /run/secrets/cobnut/password)
              if [ -z "$password" ]; then
                echo "The password in the Secret is empty. Give it a text, or set password.enabled to false." >&2
                exit 1
              fi
              escaped=$(printf %s "$password" | od -An -v -tx1 | tr -d '\n' | sed 's/ /\\x/g')
              sentinel=
              [ -z "$GUARDS_SENTINEL" ] || sentinel="sentinel-requirepass \"$escaped\""
              exec cobnut "$@" - <<END
              requirepass "$escaped"
              masterauth "$escaped"
              $sentinel
              END
            - cobnut
          args:
            - /etc/cobnut/cobnut.toml
          ports:
            - {name: redis, containerPort: 6379}
            - {name: http, containerPort: 9121}
          # /health/live answers 200 while the server loads its data, so no probe ends a long start.
          startupProbe:
            httpGet: {path: /health/live, port: http}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /health/live, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          readinessProbe:
            httpGet: {path: /health/ready, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          resources:
            requests: {cpu: "1", memory: 1Gi}
            limits: {cpu: "1", memory: 1Gi}
          volumeMounts:
            - {name: config, mountPath: /etc/cobnut, readOnly: true}
            - {name: secrets, mountPath: /run/secrets/cobnut, readOnly: true}
            - {name: data, mountPath: /var/lib/cobnut}
      volumes:
        - name: config
          configMap: {name: cobnut}
        - name: secrets
          projected:
            defaultMode: 288  # 0440
            sources:
              - secret:
                  name: "cobnut-password"
                  items: [{key: "password", path: password}]
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 8Gi}
