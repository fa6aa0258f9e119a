{{- if (.Values.failover).enabled -}}
{{- $name := include "cobnut.name" . -}}
# For clients that know Sentinel. They then connect to the master by the name of its pod.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-sentinel
  labels:
    {{- include "cobnut.allLabels" (list .) | nindent 4 }}
spec:
  selector:
    {{- include "cobnut.serverLabels" . | nindent 4 }}
  ports:
    - {name: sentinel, port: 26379, targetPort: sentinel}
---
# For clients that only read. It leads to any member that is ready, which may be the master.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-read
  labels:
    {{- include "cobnut.allLabels" (list .) | nindent 4 }}
spec:
  selector:
    {{- include "cobnut.serverLabels" . | nindent 4 }}
  ports:
    - {name: redis, port: 6379, targetPort: redis}
---
# The group forms by itself. Only a change of failover.members needs this Job.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "cobnut.hookMetadata" (dict "root" . "name" "members" "events" "pre-upgrade,pre-rollback") | nindent 2 }}
spec:
  backoffLimit: 0
  template:
    metadata:
      {{- include "cobnut.jobPodMetadata" . | nindent 6 }}
    spec:
      {{- include "cobnut.podSettings" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: members
          {{- include "cobnut.containerSettings" . | nindent 10 }}
          command:
            - sh
            - -ec
            - |
              {{- .Files.Get "scripts/ask.sh" | trim | nindent 14 }}
              {{- .Files.Get "scripts/members.sh" | trim | nindent 14 }}
            - members
          args:
            {{- include "cobnut.cliFlags" . | nindent 12 }}
          env:
            - {name: NAME, value: {{ $name }}}
            - {name: DOMAIN, value: {{ include "cobnut.podsDomain" . }}}
            - {name: PODS, value: {{ include "cobnut.podCount" . | quote }}}
            - {name: PEERS, value: {{ include "cobnut.peers" . | quote }}}
            - name: PODS_BEFORE
              valueFrom: {configMapKeyRef: {name: {{ $name }}, key: pods, optional: true}}
            - name: PEERS_BEFORE
              valueFrom: {configMapKeyRef: {name: {{ $name }}, key: peers, optional: true}}
            - {name: JOB_SECONDS, value: "240"}  # Helm itself waits for 300 seconds by default.
          resources:
            {{- include "cobnut.jobResources" . | nindent 12 }}
          volumeMounts:
            - {name: secrets, mountPath: /run/secrets/cobnut, readOnly: true}
      volumes:
        {{- include "cobnut.secretsVolume" . | nindent 8 }}
{{- end }}
