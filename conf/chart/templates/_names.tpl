{{/* Tells the copies of this chart in one release apart. Helm gives each the name of its alias. */}}
{{- define "cobnut.app" -}}
{{- .Values.nameOverride | default (.Chart.Name | lower | replace "_" "-") -}}
{{- end -}}

{{- define "cobnut.plainName" -}}
{{- contains "cobnut" .Release.Name | ternary .Release.Name (print .Release.Name "-cobnut") -}}
{{- end -}}

{{/* The name of the StatefulSet and of the clients' Service. Pods and Jobs add to it, and must stay within 63 letters. */}}
{{- define "cobnut.name" -}}
{{- $app := include "cobnut.app" . -}}
{{- $name := eq $app "cobnut" | ternary (include "cobnut.plainName" .) (print .Release.Name "-" $app) -}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,49}$" $name) -}}
{{- fail (printf "%q cannot name a Service: choose a release name that begins with a letter, has no dot, and is at most %d long" $name (sub 49 (len $app))) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{/* The DNS name of the headless Service. It gives the addresses of all pods, and POD.NAME gives that of one. */}}
{{- define "cobnut.podsDomain" -}}
{{- if not (regexMatch "^[a-z0-9-]+$" .Release.Namespace) -}}
{{- fail (printf "%q is not the name of a namespace" .Release.Namespace) -}}
{{- end -}}
{{- printf "%s-pods.%s.svc.%s" (include "cobnut.name" .) .Release.Namespace .Values.cluster.domain -}}
{{- end -}}

{{- define "cobnut.podCount" -}}
{{- if (.Values.failover).enabled -}}
{{- .Values.failover.members | default 3 | int -}}
{{- else -}}
{{- with .Values.cluster -}}
{{- .enabled | ternary (mul .masters (add 1 .backupCount .asyncBackupCount)) 1 -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The table of values whose mode has a bus: cluster or failover. It is empty for one server. */}}
{{- define "cobnut.busMode" -}}
{{- if .Values.cluster.enabled }}cluster{{ else if (.Values.failover).enabled }}failover{{ end -}}
{{- end -}}

{{/* The option failover-peers. */}}
{{- define "cobnut.peers" -}}
{{- $peers := list -}}
{{- range until (include "cobnut.podCount" . | int) -}}
{{- $peers = append $peers (printf "%s-%d.%s:6379@16379" (include "cobnut.name" $) . (include "cobnut.podsDomain" $)) -}}
{{- end -}}
{{- join " " $peers -}}
{{- end -}}

{{- define "cobnut.labels" -}}
app.kubernetes.io/name: {{ include "cobnut.key" (include "cobnut.app" .) }}
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end -}}

{{/* Selects the servers, and not the pods of Jobs. */}}
{{- define "cobnut.serverLabels" -}}
{{ include "cobnut.labels" . }}
app.kubernetes.io/component: server
{{- end -}}

{{/* The labels of an object. It takes a list: the root, perhaps a component, perhaps more of the user's labels. */}}
{{- define "cobnut.allLabels" -}}
{{- $root := first . -}}
{{- $labels := deepCopy ($root.Values.commonLabels | default dict) -}}
{{- if eq (len .) 3 }}{{ $labels = mergeOverwrite $labels (last .) }}{{ end -}}
{{- if rest . }}{{ $_ := set $labels "app.kubernetes.io/component" (index . 1) }}{{ end -}}
{{- include "cobnut.entries" (mergeOverwrite $labels (include "cobnut.labels" $root | fromYaml)) -}}
{{- end -}}
