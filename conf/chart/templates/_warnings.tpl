{{/* Values that work, but hardly as their writer wants. One line for each. */}}
{{- define "cobnut.warnings" -}}
{{- $limit := include "cobnut.bytes" .Values.memory | float64 -}}
{{- range $table, $options := omit .Values.config "map" -}}
{{- range $name, $value := $options -}}
{{- if and (eq $name "maxmemory") (ge (include "cobnut.memoryBytes" (list $value $limit) | float64) $limit) }}
WARNING: config.{{ $table }}.maxmemory is not below `memory`, {{ $.Values.memory }}. The kernel will kill a full server. Leave it out, or raise `memory`.
{{- else if and $value (hasSuffix "key-file-pass" $name) }}
WARNING: config.{{ $table }}.{{ $name }} stands in a ConfigMap, where all who may view the namespace read it. Put a key without a passphrase into the Secret.
{{- end -}}
{{- end -}}
{{- end -}}
{{- range $map, $fields := .Values.config.map -}}
{{- if regexMatch "(^|[\\s?&])password\\s*=|://[^/@]*:[^/@]*@" (get ($fields | default dict) "store-address" | toString) }}
WARNING: the store-address of map {{ include "cobnut.literal" $map }} has a password, and stands in a ConfigMap. Use store-password-file and stores.secret.
{{- end -}}
{{- end -}}
{{- if include "cobnut.introducesSecret" . }}
WARNING: the nodes get a secret, but do not require it yet. When all pods are replaced, run `helm upgrade --reuse-values` once more.
{{- end -}}
{{- range (include "cobnut.missing" . | fromJson).secrets }}
WARNING: the Secret {{ (get $.Values .).secret }} of {{ . }}.secret does not exist, so it was not checked. The pods wait for it.
{{- end -}}
{{- end -}}

{{/* A size as the server reads it. It takes a list: the size, and the bytes that 100% are. */}}
{{- define "cobnut.memoryBytes" -}}
{{- $text := first . | toJson | trimAll "\"" | lower -}}
{{- $units := dict "" 1 "b" 1 "k" 1e3 "m" 1e6 "g" 1e9 "kb" 0x1p10 "mb" 0x1p20 "gb" 0x1p30 "%" (divf (last .) 100) -}}
{{- mulf (regexFind "^[0-9]+" $text | default 0) (get $units (regexFind "[a-z%]*$" $text) | default 0) | printf "%.0f" -}}
{{- end -}}
