{{- if and .Values.cluster.enabled (not (.Values.restore).url) -}}
{{- range $job, $hooks := dict "shrink" "pre-upgrade,pre-rollback" "settle" "post-install,post-upgrade,post-rollback" }}
{{- with $ }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "cobnut.hookMetadata" (dict "root" . "name" $job "events" $hooks) | nindent 2 }}
spec:
  {{- if eq $job "shrink" }}
  # It gives up by itself, and is not repeated. At this deadline Kubernetes would delete the pod with its log.
  activeDeadlineSeconds: {{ add .Values.cluster.jobSeconds 120 }}
  backoffLimit: 0
  {{- else }}
  activeDeadlineSeconds: {{ int .Values.cluster.jobSeconds }}
  {{- end }}
  template:
    metadata:
      {{- include "cobnut.jobPodMetadata" . | nindent 6 }}
    spec:
      {{- include "cobnut.podSettings" . | nindent 6 }}
      restartPolicy: {{ eq $job "shrink" | ternary "Never" "OnFailure" }}
      containers:
        - name: {{ $job }}
          {{- include "cobnut.containerSettings" . | nindent 10 }}
          command:
            - sh
            - -ec
            - |
              {{- .Files.Get "scripts/ask.sh" | trim | nindent 14 }}
              {{- .Files.Get "scripts/nodes.sh" | trim | nindent 14 }}
              {{- .Files.Get (printf "scripts/%s.sh" $job) | trim | nindent 14 }}
            - {{ $job }}
          args:
            {{- include "cobnut.cliFlags" . | nindent 12 }}
          env:
            - {name: NAME, value: {{ include "cobnut.name" . }}}
            - {name: DOMAIN, value: {{ include "cobnut.podsDomain" . }}}
            - {name: PODS, value: {{ include "cobnut.podCount" . | quote }}}
            - name: PODS_BEFORE
              valueFrom: {configMapKeyRef: {name: {{ include "cobnut.name" . }}, key: pods, optional: true}}
            - {name: JOB_SECONDS, value: {{ int .Values.cluster.jobSeconds | quote }}}
            - {name: MASTERS, value: {{ quote .Values.cluster.masters }}}
            - {name: BACKUPS, value: {{ quote .Values.cluster.backupCount }}}
            - {name: ASYNC_BACKUPS, value: {{ quote .Values.cluster.asyncBackupCount }}}
          resources:
            {{- include "cobnut.jobResources" . | nindent 12 }}
          volumeMounts:
            - {name: secrets, mountPath: /run/secrets/cobnut, readOnly: true}
      volumes:
        {{- include "cobnut.secretsVolume" . | nindent 8 }}
{{- end }}
{{- end }}
{{- end }}
