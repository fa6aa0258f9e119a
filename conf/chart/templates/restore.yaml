{{- /*
A release with restore.url has no servers. Jobs fill the claims of its first pods, and an upgrade without restore.url
starts them. The servers' pods know nothing of a restore, so no restart, lost volume or scale-up can repeat it.
*/ -}}
{{- if (.Values.restore).url -}}
{{- $name := include "cobnut.name" . -}}
{{- range $number := until (.Values.cluster.enabled | ternary (int .Values.cluster.masters) 1) }}
{{- with $ }}
---
# The StatefulSet takes this claim over by its name, so it must outlast restore.url.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $name }}-{{ $number }}
  labels:
    {{- include "cobnut.allLabels" (list . "server") | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    argocd.argoproj.io/compare-options: IgnoreExtraneous
spec:
  {{- include "cobnut.dataClaim" . | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-restore-{{ $number }}
  labels:
    {{- include "cobnut.allLabels" (list . "restore") | nindent 4 }}
spec:
  backoffLimit: 2
  template:
    metadata:
      labels:
        {{- include "cobnut.allLabels" (list . "restore") | nindent 8 }}
    spec:
      {{- include "cobnut.podSettings" . | nindent 6 }}
      {{- if .Values.cluster.enabled }}
      {{- /* A volume may tie its server to the machine or the zone of this pod. */}}
      {{- include "cobnut.placement" (set (omit . "component") "component" "restore") | nindent 6 }}
      {{- end }}
      restartPolicy: Never
      containers:
        - name: restore
          {{- include "cobnut.containerSettings" . | nindent 10 }}
          command: [cobnut]
          args:
            - /etc/cobnut/cobnut.toml
            {{- if (.Values.failover).enabled }}
            - --failover-peers={{ include "cobnut.peers" . }}
            {{- end }}
            {{- $history := .Values.restore.history }}
            {{- if kindIs "map" $history }}{{ $history = get $history (toString $number) }}{{ end }}
            {{- $shard := .Values.cluster.enabled | ternary (toString $number) "" }}
            {{- range $flag, $value := dict "restore" .Values.restore.url "until" .Values.restore.until "history" $history "shard" $shard }}
            {{- with $value }}
            - --{{ $flag }}
            - {{ include "cobnut.literal" (replace "$" "$$" .) }}
            {{- end }}
            {{- end }}
            - --dir
            - /var/lib/cobnut
          # It runs where its server has room.
          resources:
            requests: {cpu: {{ (.Values.requests).cpu | default .Values.cpu | quote }}, memory: {{ (.Values.requests).memory | default .Values.memory }}}
            limits: {cpu: {{ quote .Values.cpu }}, memory: {{ .Values.memory }}}
          volumeMounts:
            {{- include "cobnut.serverMounts" . | nindent 12 }}
      volumes:
        {{- include "cobnut.serverVolumes" (dict "root" . "configMap" (include "cobnut.configMapName" .)) | nindent 8 }}
        - name: data
          persistentVolumeClaim: {claimName: data-{{ $name }}-{{ $number }}}
{{- end }}
{{- end }}
---
# A rollback to this revision would stop the servers. So would a tool that shows no running release to the chart.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "cobnut.hookMetadata" (dict "root" . "name" "is-new" "events" "pre-upgrade,pre-rollback" "weight" -3) | nindent 2 }}
spec:
  backoffLimit: 0
  template:
    metadata:
      {{- include "cobnut.jobPodMetadata" . | nindent 6 }}
    spec:
      {{- include "cobnut.podSettings" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: is-new
          {{- include "cobnut.containerSettings" . | nindent 10 }}
          command: [sh, -ec]
          args:
            - |
              getent hosts {{ include "cobnut.podsDomain" . }} >/dev/null || exit 0
              echo "This release has servers, and restore.url is only for a new one." >&2
              exit 1
          resources:
            {{- include "cobnut.jobResources" . | nindent 12 }}
{{- end }}
