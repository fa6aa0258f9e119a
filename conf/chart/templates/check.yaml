{{- if ne (toString .Values.checkConfig) "false" -}}
{{- $name := print (include "cobnut.name" .) "-check" -}}
{{- /* The file of a SQLite store lies on a server's volume, where this Job cannot see it. */ -}}
{{- $values := deepCopy .Values -}}
{{- range $map, $fields := $values.config.map -}}
{{- if eq (toString $fields.store) "sqlite" }}{{ $_ := unset $values.config.map $map }}{{ end -}}
{{- end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "cobnut.hookMetadata" (dict "root" . "name" "check" "events" "pre-upgrade" "weight" -2) | nindent 2 }}
data:
  cobnut.toml: |
    {{- include "cobnut.toml" (set (omit . "Values") "Values" $values) | trim | nindent 4 }}
---
# The new image reads the new options before an upgrade changes anything.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "cobnut.hookMetadata" (dict "root" . "name" "check" "events" "pre-upgrade" "weight" -1) | nindent 2 }}
spec:
  backoffLimit: 0
  template:
    metadata:
      {{- include "cobnut.jobPodMetadata" . | nindent 6 }}
    spec:
      {{- include "cobnut.podSettings" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: check
          {{- include "cobnut.containerSettings" . | nindent 10 }}
          command: [cobnut]
          args: [--check-config, /etc/cobnut/cobnut.toml]
          resources:
            {{- include "cobnut.jobResources" . | nindent 12 }}
          volumeMounts:
            {{- include "cobnut.serverMounts" . | nindent 12 }}
      volumes:
        {{- include "cobnut.serverVolumes" (dict "root" . "configMap" $name) | nindent 8 }}
        - name: data
          emptyDir: {}
{{- end }}
