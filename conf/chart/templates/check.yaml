{{- if ne (toString .Values.checkConfig) "false" -}}
{{- $name := print (include "cobnut.name" .) "-check" -}}
{{- /* A Job would wait for what comes only with the release. It does without such Secrets, and runs after the rest. */ -}}
{{- $missing := include "cobnut.missing" . | fromJson -}}
{{- $events := print ($missing.others | ternary "post" "pre") "-install,pre-upgrade,pre-rollback" -}}
{{- $values := deepCopy .Values -}}
{{- range $missing.secrets -}}
{{- $_ := set (get $values .) (eq . "password" | ternary "enabled" "secret") false -}}
{{- end -}}
{{- if has "archive" $missing.secrets }}{{ $_ := unset $values "archive" }}{{ end -}}
{{- with set (omit . "Values") "Values" $values -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "cobnut.hookMetadata" (dict "root" . "name" "check" "events" $events "weight" -2) | nindent 2 }}
data:
  cobnut.toml: |
    {{- include "cobnut.toml" . | trim | nindent 4 }}
  {{- /* A SQLite file may lie on a server's volume. check.sh reads these pairs. */ -}}
  {{- $count := 0 }}
  {{- range $map, $fields := .Values.config.map }}
  {{- range $field, $path := $fields }}
  {{- $isDatabase := and (eq $field "store-address") (eq (toString $fields.store | lower) "sqlite") }}
  {{- $isSecret := and (has $field (list "store-password-file" "store-ca-file")) (has "stores" $missing.secrets) }}
  {{- if and $path (or $isDatabase $isSecret) }}
  {{- $count = add1 $count }}
  {{ $count }}.map: {{ include "cobnut.literal" $map }}
  {{ $count }}.path: {{ include "cobnut.literal" (toString $path) }}
  {{- end }}
  {{- end }}
  {{- end }}
---
# The image reads the options and the Secrets before Helm changes anything.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "cobnut.hookMetadata" (dict "root" . "name" "check" "events" $events "weight" -1) | nindent 2 }}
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
          command:
            - sh
            - -ec
            - |
              {{- .Files.Get "scripts/check.sh" | trim | nindent 14 }}
              {{- .Values.password.enabled | ternary (.Files.Get "scripts/start.sh") "exec cobnut \"$@\"" | trim | nindent 14 }}
            - check
          args:
            - --check-config
            - /etc/cobnut/cobnut.toml
            {{- if (.Values.failover).enabled }}
            - --failover-peers={{ include "cobnut.peers" . }}
            {{- end }}
          resources:
            {{- include "cobnut.jobResources" . | nindent 12 }}
          volumeMounts:
            {{- include "cobnut.serverMounts" . | nindent 12 }}
      volumes:
        {{- include "cobnut.serverVolumes" (dict "root" . "configMap" $name) | nindent 8 }}
        - name: data
          emptyDir: {}
{{- end }}
{{- end }}
