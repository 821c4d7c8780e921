{{- define "odradek.name" -}}
{{- if contains "odradek" .Release.Name }}{{ .Release.Name | trunc 50 | trimSuffix "-" }}{{ else }}{{ printf "%s-odradek" .Release.Name | trunc 50 | trimSuffix "-" }}{{ end }}
{{- end }}

{{- define "odradek.selector" -}}
app.kubernetes.io/name: odradek
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "odradek.labels" -}}
{{ include "odradek.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end }}

{{- /* The domain in which each node has a stable DNS name. */}}
{{- define "odradek.domain" -}}
{{ include "odradek.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- /* The initial controllers. Later nodes discover the cluster through them, so the list stays the same when nodes are added. */}}
{{- define "odradek.controllers" -}}
{{- range $i := until (int .Values.controllers) }}{{ if $i }},{{ end }}{{ include "odradek.name" $ }}-{{ $i }}.{{ include "odradek.domain" $ }}:9093{{ end }}
{{- end }}

{{- /* Not empty if the HTTP port serves the console or the schema registry, which carry passwords and data. */}}
{{- define "odradek.servesData" -}}
{{- range list "console.enable" "schema.registry.enable" }}{{ if eq (get $.Values.config . | toString | trim | lower) "true" }}true{{ end }}{{ end }}
{{- end }}

{{- /* The address of the HTTP port, in the format of metrics.listen. Probes come from outside the pod, so it listens on all interfaces. */}}
{{- define "odradek.httpAddress" -}}
{{- $encrypted := and (or .Values.security.secret .Values.security.certificate) (include "odradek.servesData" .) }}
{{- $address := get .Values.config "metrics.listen" | toString | trim | default (printf "%s:%d" (empty $encrypted | ternary "" "https://") (int .Values.metricsPort)) }}
{{- $pattern := `^(https://)?(0\.0\.0\.0|\[::\])?:(\d+)$` }}
{{- if not (regexMatch $pattern $address) }}
{{- fail (printf "config.metrics.listen must be :PORT or https://:PORT, because probes need the port on all interfaces; got %s" $address) }}
{{- end }}
{{- regexReplaceAll `^(https://)?:` $address "${1}0.0.0.0:" }}
{{- end }}

{{- define "odradek.httpPort" -}}
{{ include "odradek.httpAddress" . | splitList ":" | last }}
{{- end }}

{{- define "odradek.httpScheme" -}}
{{ include "odradek.httpAddress" . | hasPrefix "https://" | ternary "https" "http" }}
{{- end }}

{{- /* The host names that the HTTP port accepts from browsers. SERVICE.NAMESPACE is omitted: with a namespace such as dev, it is a public domain. */}}
{{- define "odradek.httpHosts" -}}
{{- $name := include "odradek.name" . }}
{{- $hosts := list }}
{{- range $service := list $name (printf "%s-nodes" $name) (printf "*.%s-nodes" $name) }}
{{- $qualified := printf "%s.%s.svc" $service $.Release.Namespace }}
{{- $hosts = concat $hosts (list $service $qualified (printf "%s.%s" $qualified $.Values.clusterDomain)) }}
{{- end }}
{{- with get .Values.config "http.allowed.hosts" }}{{ $hosts = concat $hosts (kindIs "slice" . | ternary . (list .)) }}{{ end }}
{{- join "," $hosts }}
{{- end }}

{{- define "odradek.serviceAccount" -}}
{{- with .Values.serviceAccount }}{{ .name | default (empty .create | ternary "" (include "odradek.name" $)) }}{{ end }}
{{- end }}

{{- /* The TLS files of a node, which commands in its pod use too. */}}
{{- define "odradek.stores" -}}
ssl.keystore.location=/etc/odradek/{{ if .Values.security.certificate }}certificate/tls-combined.pem{{ else }}secret/node.pem{{ end }}
ssl.truststore.location=/etc/odradek/{{ if .Values.security.certificate }}certificate/ca.crt{{ else }}secret/ca.pem{{ end }}
{{- end }}

{{- /*
Formats the .value of .key for a properties file. Helm reads numbers as floats, which are exact below
2^53. Of the larger ones, only the largest long is recognized, which is the usual way to lift a limit.
*/}}
{{- define "odradek.property" -}}
{{- if kindIs "map" .value }}
  {{- fail (printf `config.%s is nested: write keys in one piece, and with --set escape their dots, as in config.metrics\.listen` .key) }}
{{- else if kindIs "slice" .value }}
  {{- range $i, $item := .value }}
    {{- if $i }}{{ eq $.key "super.users" | ternary ";" "," }}{{ end }}
    {{- include "odradek.property" (dict "key" $.key "value" $item) }}
  {{- end }}
{{- else if kindIs "string" .value }}
  {{- .value | trimSuffix "\n" | replace "\\\n" "" | replace "\n" `\n` }}
{{- else if or (not (kindIs "float64" .value)) (and (lt .value 9007199254740992.0) (gt .value -9007199254740992.0)) }}
  {{- toJson .value }}
{{- else if eq .value 9223372036854775807.0 }}
  {{- "9223372036854775807" }}
{{- else }}
  {{- fail (printf "config.%s is too large for Helm, which rounds it to %.0f: put the number in quotes, or use --set-string" .key .value) }}
{{- end }}
{{- end }}

{{- /* The IDs in maintenance.nodes as a shell pattern, such as 0|2. */}}
{{- define "odradek.stoppedNodes" -}}
{{ (.Values.maintenance).nodes | join "|" }}
{{- end }}
