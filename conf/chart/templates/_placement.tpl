{{- define "cobnut.zoneLabel" -}}
{{- (.Values.zones).label | default "topology.kubernetes.io/zone" -}}
{{- end -}}

{{/* Spreads the servers over machines and zones. */}}
{{- define "cobnut.placement" -}}
{{- $servers := dict "matchLabels" (include "cobnut.serverLabels" . | fromYaml) | toJson -}}
# The server does not know which pods share a machine, so a master must not share one with any.
affinity:
  podAntiAffinity:
    {{- if eq .Values.cluster.antiAffinity "required" }}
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
