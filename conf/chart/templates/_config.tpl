{{/*
The options that the chart sets, as YAML. values.schema.json refuses them in `config`. Those of TLS and the cluster stand
in [redis], which every release reads, so the chart also runs an older image.
*/}}
{{- define "cobnut.ownOptions" -}}
{{- $hasBus := include "cobnut.busMode" . | empty | not -}}
network:
  bind: ["*", "-::*"]
  port: {{ .Values.tls.secret | empty | ternary 6379 0 }}
monitoring:
  http-bind: ["*", "-::*"]
  http-port: 9121
process:
  dir: /var/lib/cobnut
{{- if kindIs "bool" (.Values.settings).keep }}
  keep-settings: {{ .Values.settings.keep }}
{{- end }}
persistence:
  appendonly: {{ .Values.persistence.enabled }}
{{- if not (or .Values.persistence.enabled (include "cobnut.configHas" (list . "save"))) }}
  save: ""  # A snapshot would end with its pod, and bring old values back to a container that has crashed.
{{- end }}
{{- with (.Values.archive).url }}
  archive-url: {{ include "cobnut.literal" . }}
{{- end }}
{{- if (.Values.archive).secret }}
  archive-credentials-file: /run/secrets/archive/credentials
{{- end }}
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
  tls-cluster: {{ $hasBus }}
  tls-replication: {{ $hasBus }}
{{- end }}
{{- if $hasBus }}
  cluster-port: 16379
{{- end }}
{{- if include "cobnut.nodeSecret" . }}
  cluster-secret-file: /run/secrets/cobnut/group-secret
{{- end }}
{{- if (.Values.failover).enabled }}
failover:
  master-port: 6380  # The Service leads here, so a start must fail without it.
  sentinel-port: 26379
{{- if not (or .Values.persistence.enabled (include "cobnut.configHas" (list . "min-replicas-to-write" "min-slaves-to-write"))) }}
replication:
  min-replicas-to-write: 1  # A pod without a volume loses its keys, so it must never have the only copy.
{{- end }}
{{- end }}
{{- if .Values.cluster.enabled }}
  cluster-seeds: {{ include "cobnut.podsDomain" . }}:6379@16379
  {{- if and .Values.tls.secret (not (include "cobnut.configHas" (list . "cluster-preferred-endpoint-type"))) }}
  cluster-preferred-endpoint-type: hostname  # certificates name hosts, not the changing addresses of pods
  {{- end }}
backups:
  backup-count: {{ .Values.cluster.backupCount }}
  async-backup-count: {{ .Values.cluster.asyncBackupCount }}
{{- end }}
{{- end -}}

{{/* Not empty if any table of `config` has one of these options. It takes a list: the root, and the names. */}}
{{- define "cobnut.configHas" -}}
{{- range omit (first .).Values.config "map" -}}
{{- range $name, $value := . -}}
{{- if and (has $name (rest $)) (not (kindIs "invalid" $value)) }}yes{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* cobnut.toml. The number of pods is not in it, so scaling restarts no pod. What is null is left out. */}}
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
