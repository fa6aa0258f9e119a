{{/*
The options that the chart sets, as YAML. values.schema.json refuses them in `config`. Those of TLS and the cluster stand
in [redis], which every release reads, so the chart also runs an older image.
*/}}
{{- define "cobnut.ownOptions" -}}
network:
  bind: ["*", "-::*"]
  port: {{ .Values.tls.secret | empty | ternary 6379 0 }}
monitoring:
  http-bind: ["*", "-::*"]
  http-port: 9121
process:
  dir: /var/lib/cobnut
persistence:
  appendonly: {{ .Values.persistence.enabled }}
{{- with (.Values.tier).size }}
memory:
  tier-dir: /var/cache/cobnut
  tier-size: {{ div (mul (include "cobnut.bytes" .) 9) 10485760 }}mb  # 90 %: the file system needs some of the volume
{{- end }}
security:
  protected-mode: {{ .Values.password.enabled }}
redis:
  cluster-enabled: {{ .Values.cluster.enabled }}
{{- if .Values.users.secret }}
  aclfile: /run/secrets/cobnut/users.acl
{{- end }}
{{- if .Values.tls.secret }}
  tls-port: 6379
  tls-cert-file: /run/secrets/cobnut/tls.crt
  tls-key-file: /run/secrets/cobnut/tls.key
  tls-ca-cert-file: /run/secrets/cobnut/ca.crt
  tls-auth-clients: {{ .Values.tls.clientCertificates | empty | ternary "no" "yes" | quote }}
  tls-cluster: {{ .Values.cluster.enabled }}
  tls-replication: {{ .Values.cluster.enabled }}
{{- end }}
{{- if .Values.cluster.enabled }}
  cluster-port: 16379
  cluster-seeds: {{ include "cobnut.podsDomain" . }}:6379@16379
  {{- $type := "cluster-preferred-endpoint-type" }}
  {{- if and .Values.tls.secret (not (or (dig "cluster" $type "" .Values.config) (dig "redis" $type "" .Values.config))) }}
  cluster-preferred-endpoint-type: hostname  # certificates name hosts, not the changing addresses of pods
  {{- end }}
backups:
  backup-count: {{ .Values.cluster.backupCount }}
  async-backup-count: {{ .Values.cluster.asyncBackupCount }}
{{- end }}
{{- end -}}

{{/* cobnut.toml. The number of masters is not in it, so scaling restarts no pod. What is null is left out. */}}
{{- define "cobnut.toml" -}}
{{- $tables := mustMergeOverwrite (deepCopy .Values.config) (include "cobnut.ownOptions" . | fromYaml) -}}
{{- range $table, $options := $tables -}}
[{{ $table }}]
{{ range $name, $value := $options -}}
{{ if kindIs "invalid" $value -}}
{{ else if eq $table "map" -}}
[map.{{ include "cobnut.key" $name }}]
{{ range $field, $setting := $value -}}
{{ if not (kindIs "invalid" $setting) -}}
{{ include "cobnut.key" $field }} = {{ include "cobnut.literal" $setting }}
{{ end -}}
{{ end -}}
{{ else -}}
{{ include "cobnut.key" $name }} = {{ include "cobnut.literal" $value }}
{{ end -}}
{{ end -}}
{{- end -}}
{{- end -}}

{{- define "cobnut.configMapName" -}}
{{- include "cobnut.name" . }}-{{ include "cobnut.toml" . | sha256sum | trunc 10 -}}
{{- end -}}
