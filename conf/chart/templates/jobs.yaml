{{- if .Values.cluster.enabled -}}
{{- range $job, $hooks := dict "shrink" "pre-upgrade,pre-rollback" "settle" "post-install,post-upgrade,post-rollback" }}
{{- with $ }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "cobnut.hookMetadata" (dict "root" . "name" $job "events" $hooks) | nindent 2 }}
spec:
  activeDeadlineSeconds: {{ int .Values.cluster.jobSeconds }}
  template:
    metadata:
      {{- include "cobnut.jobPodMetadata" . | nindent 6 }}
    spec:
      {{- include "cobnut.podSettings" . | nindent 6 }}
      restartPolicy: OnFailure
      containers:
        - name: {{ $job }}
          {{- include "cobnut.containerSettings" . | nindent 10 }}
          command:
            - sh
            - -ec
            - |
              {{- .Files.Get "scripts/nodes.sh" | trim | nindent 14 }}
              {{- .Files.Get (printf "scripts/%s.sh" $job) | trim | nindent 14 }}
            - {{ $job }}
          args:
            - -p
            - "6379"
            {{- if .Values.tls.secret }}
            - --tls
            - --cacert
            - /run/secrets/cobnut/ca.crt
            - --cert
            - /run/secrets/cobnut/tls.crt
            - --key
            - /run/secrets/cobnut/tls.key
            {{- end }}
          env:
            - {name: NAME, value: {{ include "cobnut.name" . }}}
            - {name: DOMAIN, value: {{ include "cobnut.podsDomain" . }}}
            - {name: PODS, value: {{ include "cobnut.podCount" . | quote }}}
            - name: PODS_BEFORE
              valueFrom: {configMapKeyRef: {name: {{ include "cobnut.name" . }}, key: pods, optional: true}}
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
