{{- define "cobnut.zoneLabel" -}}
{{- (.Values.zones).label | default "topology.kubernetes.io/zone" -}}
{{- end -}}

{{/* Spreads the nodes of a cluster, or the standbys, over machines and zones. */}}
{{- define "cobnut.placement" -}}
{{- $servers := dict "matchLabels" (include "cobnut.serverLabels" . | fromYaml) | toJson -}}
{{- if not .Values.cluster.enabled -}}
{{- $both := dict "key" "app.kubernetes.io/component" "operator" "In" "values" (list "server" "standby") -}}
{{- $servers = dict "matchLabels" (include "cobnut.labels" . | fromYaml) "matchExpressions" (list $both) | toJson -}}
{{- end -}}
# The server does not know which pods share a machine, so a master must not share one with any.
affinity:
  podAntiAffinity:
    {{- if and .Values.cluster.enabled (eq .Values.cluster.antiAffinity "required") }}
    requiredDuringSchedulingIgnoredDuringExecution:
      - topologyKey: kubernetes.io/hostname
        labelSelector: {{ $servers }}
    {{- else }}
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector: {{ $servers }}
    {{- end }}
topologySpreadConstraints:
  - topologyKey: {{ include "cobnut.zoneLabel" . | quote }}
    maxSkew: 1
    whenUnsatisfiable: {{ eq (toString (.Values.zones).spread) "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
    labelSelector: {{ $servers }}
{{- end -}}
