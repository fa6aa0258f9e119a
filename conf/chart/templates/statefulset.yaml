{{- include "cobnut.refusals" . -}}
{{- $name := include "cobnut.name" . -}}
{{- $cluster := .Values.cluster.enabled -}}
{{- $group := (.Values.failover).enabled | default false -}}
{{- $annotations := dict "checksum/config" (include "cobnut.toml" . | sha256sum) -}}
{{- if not .Values.serviceMonitor.enabled -}}
{{- $annotations = merge $annotations (dict "prometheus.io/scrape" "true" "prometheus.io/port" "9121" "prometheus.io/path" "/metrics") -}}
{{- end -}}
{{- $archiveSeconds := (.Values.archive).url | empty | ternary 0 10 -}}
{{- $others := include "cobnut.otherContainers" . | fromJson -}}
{{- range $component := (.Values.standby).replicas | empty | ternary (list "server") (list "server" "standby") }}
{{- $isStandby := eq $component "standby" }}
{{- $set := $isStandby | ternary (print $name "-standby") $name }}
{{- $waitSeconds := or $cluster $group $isStandby | ternary 0 (dig "waitSeconds" 120 ($.Values.standby | default dict)) | int }}
{{- with $ }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $set }}
  labels:
    {{- include "cobnut.allLabels" (list .) | nindent 4 }}
  {{- if not $isStandby }}
  annotations:
    cobnut/chart: {{ quote .Chart.Name }}
  {{- end }}
spec:
  {{- if (.Values.restore).url }}
  replicas: 0  # until the Jobs have restored the volumes
  {{- else }}
  replicas: {{ $isStandby | ternary (int (.Values.standby).replicas) (include "cobnut.podCount" .) }}
  {{- end }}
  serviceName: {{ $set }}-pods
  # No pod waits for another: a replica is not ready without its master, which may have a higher number.
  podManagementPolicy: Parallel
  {{- if $cluster }}
  # An image of an older version is ready before it counts as a backup again. An update gives it some time for that.
  minReadySeconds: 10
  {{- else if $group }}
  # The Services lead to a new pod before an update stops the next one.
  minReadySeconds: 5
  {{- end }}
  selector:
    matchLabels:
      {{- include "cobnut.labels" . | nindent 6 }}
      app.kubernetes.io/component: {{ $component }}
  template:
    metadata:
      labels:
        {{- include "cobnut.allLabels" (list . $component .Values.podLabels) | nindent 8 }}
      annotations:
        {{- include "cobnut.entries" (mergeOverwrite $annotations .Values.podAnnotations) | nindent 8 }}
    spec:
      {{- include "cobnut.podSettings" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ add 120 $waitSeconds $archiveSeconds }}  # a stop waits for stores and for the disk
      {{- if or $cluster $group $isStandby }}
      {{- include "cobnut.placement" . | nindent 6 }}
      {{- end }}
      {{- with $others.initContainers }}
      initContainers: {{ include "cobnut.literal" . }}
      {{- end }}
      containers:
        - name: cobnut
          {{- include "cobnut.containerSettings" . | nindent 10 }}
          command:
            {{- if .Values.password.enabled }}
            - sh
            - -ec
            - |
              {{- .Files.Get "scripts/start.sh" | trim | nindent 14 }}
            {{- end }}
            - cobnut
          args:
            - /etc/cobnut/cobnut.toml
            {{- if $isStandby }}
            - --replicaof
            - {{ $name }}-0.{{ include "cobnut.podsDomain" . }}
            - "6379"
            {{- if .Values.tls.secret }}
            - --tls-replication=yes
            {{- end }}
            {{- end }}
            {{- if $cluster }}
            - --cluster-announce-ip=$(POD_IP)
            - --cluster-announce-hostname=$(POD_NAME).{{ include "cobnut.podsDomain" . }}
            {{- else if $group }}
            - --failover-peers=$(PEERS)
            {{- end }}
            {{- if include "cobnut.introducesSecret" . }}
            - --cluster-require-secret=no
            {{- end }}
            {{- if or $cluster $group }}
            {{- if not (regexMatch "(?m)^availability-zone = " (include "cobnut.toml" .)) }}
            - --availability-zone=$(ZONE)
            {{- end }}
          env:
            - {name: ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['{{ include "cobnut.zoneLabel" . }}']"}}}
            {{- end }}
            {{- if $group }}
            - {name: PEERS, valueFrom: {configMapKeyRef: {name: {{ $name }}, key: peers}}}
            {{- if ne (toString .Values.failover.sentinelPassword) "false" }}
            - {name: GUARDS_SENTINEL, value: "yes"}
            {{- end }}
            {{- else if $cluster }}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            {{- end }}
          ports:
            - {name: redis, containerPort: 6379}
            - {name: http, containerPort: 9121}
            {{- if or $cluster $group }}
            - {name: bus, containerPort: 16379}
            {{- end }}
            {{- if $group }}
            - {name: master, containerPort: 6380}
            - {name: sentinel, containerPort: 26379}
            {{- end }}
          {{- if $group }}
          # The Services stop sending new connections before the server closes its ports.
          lifecycle:
            preStop:
              exec:
                command: [sleep, "3"]
          {{- else if $waitSeconds }}
          lifecycle:
            preStop:
              exec:
                command:
                  - sh
                  - -c
                  - |
                    NAME={{ $name }} DOMAIN={{ include "cobnut.podsDomain" . }} WAIT_SECONDS={{ $waitSeconds }}
                    STANDBYS={{ $name }}-standby-pods.{{ .Release.Namespace }}.svc.{{ .Values.cluster.domain }}
                    {{- .Files.Get "scripts/ask.sh" | trim | nindent 20 }}
                    {{- .Files.Get "scripts/await_standbys.sh" | trim | nindent 20 }}
                  - await_standbys
                  {{- include "cobnut.cliFlags" . | nindent 18 }}
          {{- end }}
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
            httpGet: {path: {{ $cluster | ternary (quote "/health/ready?strict") "/health/ready" }}, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          resources:
            requests: {cpu: {{ (.Values.requests).cpu | default .Values.cpu | quote }}, memory: {{ (.Values.requests).memory | default .Values.memory }}
              {{- if and (.Values.tier).size (not (.Values.tier).storageClass) }}, ephemeral-storage: {{ .Values.tier.size }}{{ end }}}
            limits: {cpu: {{ quote .Values.cpu }}, memory: {{ .Values.memory }}}
          volumeMounts:
            {{- include "cobnut.serverMounts" . | nindent 12 }}
        {{- with $others.containers }}
        {{- include "cobnut.items" . | trim | nindent 8 }}
        {{- end }}
      volumes:
        {{- include "cobnut.serverVolumes" (dict "root" . "configMap" (include "cobnut.configMapName" .) "tierClass" (.Values.tier).storageClass) | nindent 8 }}
  {{- if not .Values.persistence.enabled }}
        - name: data
          emptyDir: {}
  {{- else }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        {{- include "cobnut.dataClaim" . | nindent 8 }}
  {{- end }}
{{- end }}
{{- end }}
