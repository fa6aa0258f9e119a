{{/*
A user's value as one line of ASCII that means the same in YAML and, unless it is a map, in TOML.
JSON alone is not enough: it leaves DEL, which both refuse, and U+0085, which ends a line of YAML.
*/}}
{{- define "cobnut.literal" -}}
{{- $text := mustToJson . | replace "\x7f" "\\u007f" -}}
{{- range regexFindAll "[^ -~]" $text -1 | uniq -}}
{{- $text = replace . (printf "%+q" . | trimAll "\"") $text -}}
{{- end -}}
{{- $text -}}
{{- end -}}

{{/* A key of YAML or TOML, in quotes only if it needs them. YAML takes some short words for booleans or for null. */}}
{{- define "cobnut.key" -}}
{{- $plain := and (regexMatch "^[a-z][a-z0-9-]+$" .) (not (has . (list "true" "false" "yes" "no" "on" "off" "null"))) -}}
{{- $plain | ternary . (include "cobnut.literal" .) -}}
{{- end -}}

{{/* The entries of a map as lines of YAML. */}}
{{- define "cobnut.entries" -}}
{{- $lines := list -}}
{{- range $key, $value := . -}}
{{- $lines = append $lines (printf "%s: %s" (include "cobnut.key" $key) (include "cobnut.literal" $value)) -}}
{{- end -}}
{{- join "\n" $lines -}}
{{- end -}}

{{/* The items of a list as further lines of a YAML list. */}}
{{- define "cobnut.items" -}}
{{- range . }}
- {{ include "cobnut.literal" . }}
{{- end }}
{{- end -}}
