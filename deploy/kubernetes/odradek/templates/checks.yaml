{{- /* Rejects values and upgrades that would not work. It renders nothing. */}}
{{- $name := include "odradek.name" . }}
{{- $replicas := int .Values.replicas }}
{{- if gt (int .Values.controllers) $replicas }}
  {{- fail (printf "controllers must not be greater than replicas, got %v and %d; for a new cluster of one node, set both to 1" .Values.controllers $replicas) }}
{{- end }}
{{- $factor := get .Values.config "default.replication.factor" | int }}
{{- if gt $factor $replicas }}
  {{- fail (printf "config.default.replication.factor must not be greater than replicas, got %d and %d" $factor $replicas) }}
{{- end }}
{{- if and (eq (get .Values.config "listener.name.http.ssl.client.auth" | toString | lower) "required") (eq (include "odradek.httpScheme" .) "https") }}
  {{- fail "config.listener.name.http.ssl.client.auth: probes have no certificate; use requested" }}
{{- end }}
{{- $certified := and .Values.security.certificate (eq (get .Values.config "listener.name.external.ssl.client.auth" | default (get .Values.config "ssl.client.auth") | toString | lower) "required") }}
{{- if and .Values.external.enabled (not (or .Values.security.secret $certified (eq (toString .Values.external.allowUnauthenticated) "true"))) }}
  {{- fail "external.enabled would publish a listener without a login: set security.secret, or accept that with external.allowUnauthenticated=true" }}
{{- end }}
{{- if and (.Values.rack).podLabel (get .Values.config "broker.rack") }}
  {{- fail "set either rack.podLabel or config.broker.rack" }}
{{- end }}
{{- if and (.Values.serviceAccount).annotations (not .Values.serviceAccount.create) }}
  {{- fail "serviceAccount.annotations needs serviceAccount.create=true" }}
{{- end }}
{{- range include "odradek.stoppedNodes" . | splitList "|" | compact }}
  {{- if not (has . (until $replicas | toStrings)) }}
    {{- fail (printf "maintenance.nodes must list node IDs from 0 to %d, got %s" (sub $replicas 1) .) }}
  {{- end }}
{{- end }}

{{- /*
Nodes with and without TLS, or with unrelated CAs, can't reach each other, so a rolling update would
stall. Pod 0 is updated last: comparing with it allows a stalled update to be undone.
*/}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- with and (gt (dig "spec" "replicas" 0 $set | int) 1) (lookup "v1" "Pod" .Release.Namespace (printf "%s-0" $name)) }}
  {{- $running := dict }}
  {{- range .spec.volumes }}{{ $_ := set $running .name (.secret).secretName }}{{ end }}
  {{- $protocols := list }}
  {{- $trusted := list }}
  {{- range list $running $.Values.security }}
    {{- $secret := or .certificate .secret }}
    {{- $protocols = append $protocols (empty $secret | ternary "PLAINTEXT" "SSL") }}
    {{- $files := (and $secret (lookup "v1" "Secret" $.Release.Namespace $secret).data) | default dict }}
    {{- $trusted = append $trusted (get $files (empty .certificate | ternary "ca.pem" "ca.crt") | b64dec | trim) }}
  {{- end }}
  {{- $remedy := printf "so all nodes must restart together. Stop them with `kubectl delete statefulset %s --namespace %s --cascade=foreground`, which keeps their volumes, and repeat this upgrade" $name $.Release.Namespace }}
  {{- if ne (first $protocols) (last $protocols) }}
    {{- fail (printf "security: the protocol between nodes changes from %s, %s" (join " to " $protocols) $remedy) }}
  {{- else if not (or (contains (first $trusted) (last $trusted)) (contains (last $trusted) (first $trusted))) }}
    {{- fail (printf "security: the nodes' CA changes, %s" $remedy) }}
  {{- end }}
{{- end }}
