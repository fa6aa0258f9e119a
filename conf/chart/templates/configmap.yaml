{{- /*
A configuration is named by its hash. So it changes only together with the pods that mount it, and an upgrade that
Kubernetes refuses leaves them theirs. The ConfigMap without a hash has the size of a cluster, or the peers of a
failover group. Chart 0.1.0 also kept the configuration there.
*/ -}}
{{- $name := include "cobnut.name" . -}}
{{- $configs := include "cobnut.earlierConfigs" . | fromJson -}}
{{- $_ := set $configs (include "cobnut.configMapName" .) (include "cobnut.toml" .) -}}
{{- if include "cobnut.busMode" . }}{{ $_ := set $configs $name (get $configs $name) }}{{ end -}}
{{- range $configMap, $toml := $configs }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $configMap }}
  labels:
    {{- include "cobnut.allLabels" (list $) | nindent 4 }}
data:
  {{- with $toml }}
  cobnut.toml: |
    {{- trim . | nindent 4 }}
  {{- end }}
  {{- if and (include "cobnut.busMode" $) (eq $configMap $name) }}
  pods: {{ include "cobnut.podCount" $ | quote }}  # for the Job that runs before the next upgrade
  {{- if ($.Values.failover).enabled }}
  peers: {{ include "cobnut.peers" $ | quote }}  # A server reads them at its start, so scaling restarts no pod.
  {{- end }}
  {{- end }}
{{- end }}
