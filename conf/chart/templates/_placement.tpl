{{- define "cobnut.zoneLabel" -}}
{{- (.Values.zones).label | default "topology.kubernetes.io/zone" -}}
{{- end -}}

{{/*
Spreads the nodes of a cluster, the members of a failover group, or the standbys, over machines and zones. If the root
has a `component`, it spreads the pods of that instead.
*/}}
{{- define "cobnut.placement" -}}
{{- $labels := set (include "cobnut.labels" . | fromYaml) "app.kubernetes.io/component" (.component | default "server") -}}
{{- $servers := dict "matchLabels" $labels | toJson -}}
{{- $mode := include "cobnut.busMode" . -}}
{{- if not $mode -}}
{{- $both := dict "key" "app.kubernetes.io/component" "operator" "In" "values" (list "server" "standby") -}}
{{- $servers = dict "matchLabels" (include "cobnut.labels" . | fromYaml) "matchExpressions" (list $both) | toJson -}}
{{- end -}}
# The server does not know which pods share a machine, so a master must not share one with any.
affinity:
  podAntiAffinity:
    {{- if and $mode (ne (toString (get .Values $mode).antiAffinity) "preferred") }}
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
