{{- /* After `helm upgrade --reuse-values` from 0.4.0, newer values are missing, and so are their defaults. */}}
{{- $name := include "odradek.name" . }}
{{- $domain := include "odradek.domain" . }}
{{- $machines := and .Values.external.enabled (eq .Values.external.type "NodePort") }}
{{- $port := include "odradek.httpPort" . }}
{{- $scheme := include "odradek.httpScheme" . }}
{{- $image := printf "%s:%v" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) }}
{{- $stopped := include "odradek.stoppedNodes" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "odradek.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.replicas }}
  # A new cluster needs all its controllers to start together. Updates still restart one node at a
  # time.
  podManagementPolicy: Parallel
  # Time for clients to find a restarted node before the next one stops.
  minReadySeconds: 15
  updateStrategy:
    {{- if $stopped }}
    # No pod is restarted, but those that are deleted return with the new template.
    type: OnDelete
    rollingUpdate: null
    {{- else }}
    type: RollingUpdate
    rollingUpdate: {partition: 0}
    {{- end }}
  selector:
    matchLabels: {{- include "odradek.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "odradek.labels" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        checksum/config: {{ include (print $.Template.BasePath "/configmap.yaml") . | sha256sum }}
        prometheus.io/scrape: "true"
        prometheus.io/port: {{ $port | quote }}
        prometheus.io/scheme: {{ $scheme }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- with include "odradek.serviceAccount" . }}
      serviceAccountName: {{ . }}
      {{- end }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- if $machines }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "odradek.selector" . | nindent 18 }}
      {{- end }}
      topologySpreadConstraints:
        {{- with .Values.topologySpreadConstraints }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        {{- range $key := list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
        - topologyKey: {{ $key }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "odradek.selector" $ | nindent 14 }}
        {{- end }}
        {{- end }}
      securityContext:
        {{- with .Values.podSecurityContext }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
        {{- end }}
      containers:
        - name: odradek
          {{- if $stopped }}
          image: {{ .Values.maintenance.image | default (printf "%s-shell" $image) | quote }}
          command:
            - sh
            - -c
            - |
              case $NODE_ID in
                {{ $stopped }}) echo "node $NODE_ID is stopped, because it is in maintenance.nodes"; exec sleep infinity ;;
                *) exec odradek "$@" ;;
              esac
            - sh
          {{- else }}
          image: {{ quote $image }}
          {{- end }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          securityContext:
            {{- with .Values.securityContext }}
            {{- toYaml . | nindent 12 }}
            {{- else }}
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
            {{- end }}
          {{- with .Values.envFrom }}
          envFrom: {{- toYaml . | nindent 12 }}
          {{- end }}
          env:
            - name: NODE_ID
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            {{- if $machines }}
            - name: HOST_IP
              valueFrom: {fieldRef: {fieldPath: status.hostIP}}
            {{- end }}
            {{- with (.Values.rack).podLabel }}
            - name: RACK
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['{{ . }}']"}}
            {{- end }}
            - name: ODRADEK_COMMAND_CONFIG
              value: /etc/odradek/config/client.properties
            {{- with .Values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          args:
            - serve
            {{- if .Values.security.secret }}
            - --config=/etc/odradek/secret/server.properties
            {{- end }}
            - --config=/etc/odradek/config/server.properties
            # A dedicated file system has a lost+found directory, so the data is in a subdirectory.
            - --data=/var/lib/odradek/data
            - --node-id=$(NODE_ID)
            {{- if (.Values.rack).podLabel }}
            - --set=broker.rack=$(RACK)
            {{- end }}
            - --metrics={{ include "odradek.httpAddress" . }}
            - --set=advertised.listeners=CLIENTS://$(POD_NAME).{{ $domain }}:9092,NODES://$(POD_NAME).{{ $domain }}:9091,CONTROLLER://$(POD_NAME).{{ $domain }}:9093
              {{- if $machines }},EXTERNAL://$(HOST_IP):{{ .Values.external.nodePort }}
              {{- else if .Values.external.enabled }},EXTERNAL://$(POD_NAME).{{ .Values.external.domain }}:{{ .Values.external.port }}
              {{- end }}
          ports:
            - {name: clients, containerPort: 9092}
            - {name: nodes, containerPort: 9091}
            - {name: controllers, containerPort: 9093}
            - {name: metrics, containerPort: {{ $port }}}
            {{- if .Values.external.enabled }}
            - {name: external, containerPort: {{ .Values.external.port }}}
            {{- end }}
          {{- if not $stopped }}
          # After a crash, a node must first recover its logs.
          startupProbe:
            httpGet: {path: /healthz, port: metrics, scheme: {{ upper $scheme }}}
            periodSeconds: 5
            failureThreshold: 720
          livenessProbe:
            httpGet: {path: /healthz, port: metrics, scheme: {{ upper $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          {{- end }}
          # Updates and evictions wait until the node's replicas are in sync again. Nodes reach each
          # other without being ready (services.yaml), so this does not block a start of all nodes.
          readinessProbe:
            httpGet: {path: "/readyz?in-sync=true", port: metrics, scheme: {{ upper $scheme }}}
            periodSeconds: 5
            timeoutSeconds: 5
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/odradek}
            - {name: config, mountPath: /etc/odradek/config}
            {{- if .Values.security.secret }}
            - {name: secret, mountPath: /etc/odradek/secret}
            {{- end }}
            {{- if .Values.security.certificate }}
            - {name: certificate, mountPath: /etc/odradek/certificate}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: config
          configMap: {name: {{ $name }}}
        {{- if .Values.security.secret }}
        - name: secret
          secret: {secretName: {{ .Values.security.secret }}, defaultMode: 0440}
        {{- end }}
        {{- if .Values.security.certificate }}
        - name: certificate
          secret: {secretName: {{ .Values.security.certificate }}, defaultMode: 0440}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
