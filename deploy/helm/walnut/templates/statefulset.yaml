{{- /* A cluster that tells no version of its own calls itself v0.0.0: that says nothing, and is let in. */}}
{{- if and (not (hasPrefix "v0.0.0" .Capabilities.KubeVersion.Version)) (semverCompare "<1.20.0-0" .Capabilities.KubeVersion.Version) }}
{{- fail (printf "this is Kubernetes %s; Walnut's chart needs 1.20 or later" .Capabilities.KubeVersion.Version) }}
{{- end }}
{{- $security := include "walnut.security" . | fromYaml }}
{{- $kafka := include "walnut.kafka" . | fromYaml }}
{{- $scheme := ternary "HTTPS" "HTTP" $security.secure }}
{{- $secrets := ternary (dict "tls" $security.nodeSecret "admin" $security.adminSecret) dict $security.secure }}
{{- with $security.accessSecret }}
{{- $_ := set $secrets "access" . }}
{{- end }}
{{- $secrets = merge $secrets (include "walnut.tier" . | fromYaml).secrets }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "walnut.name" . }}
  labels:
    {{- include "walnut.labels" . | nindent 4 }}
spec:
  serviceName: {{ include "walnut.name" . }}-headless
  replicas: {{ include "walnut.replicas" . }}
  # All at once: a majority must be up before any is ready.
  podManagementPolicy: Parallel
  {{- if semverCompare ">=1.23.0-0" .Capabilities.KubeVersion.Version }}
  {{- with ternary .Values.minReadySeconds 30 (hasKey .Values "minReadySeconds") }}
  minReadySeconds: {{ . }}
  {{- end }}
  {{- end }}
  selector:
    matchLabels:
      {{- include "walnut.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- merge (include "walnut.labels" . | fromYaml) (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      annotations:
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        kubectl.kubernetes.io/default-container: walnut
        checksum/config: {{ include (print $.Template.BasePath "/configmap.yaml") . | sha256sum }}
    spec:
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      {{- include "walnut.pod" . | nindent 6 }}
      {{- if or .Values.serviceAccountName .Values.lookUpZone }}
      serviceAccountName: {{ .Values.serviceAccountName | default (include "walnut.name" .) | quote }}
      {{- end }}
      affinity:
        {{- if .Values.affinity }}
        {{- toYaml .Values.affinity | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "walnut.selector" . | nindent 20 }}
        {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      {{- $defaults := dict "maxSkew" 1 "whenUnsatisfiable" "DoNotSchedule" "labelSelector" (dict "matchLabels" (include "walnut.selector" $ | fromYaml)) }}
      topologySpreadConstraints:
        {{- range . }}
        {{- $constraint := deepCopy $defaults }}
        {{- range $key, $value := . }}
        {{- $_ := set $constraint $key $value }}
        {{- end }}
        - {{ toJson $constraint }}
        {{- end }}
      {{- end }}
      {{- if or .Values.persistence.takeOwnership .Values.lookUpZone }}
      initContainers:
        {{- if .Values.persistence.takeOwnership }}
        {{- include "walnut.takeOwnership" (list . "data") | nindent 8 }}
        {{- end }}
        {{- if .Values.lookUpZone }}
        - name: look-up-zone
          image: {{ include "walnut.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: {{- include "walnut.command" (list . "api.sh" "zone.sh") | nindent 12 }}
          env:
            - name: MACHINE
              valueFrom: {fieldRef: {apiVersion: v1, fieldPath: spec.nodeName}}
          securityContext: {{ include "walnut.containerSecurity" . }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            - {name: api, mountPath: /var/run/api}
        {{- end }}
      {{- end }}
      containers:
        - name: walnut
          image: {{ include "walnut.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          {{- $command := ternary (list "bash" "/etc/walnut/start.sh") list (empty ((.Values.config).cluster).join) }}
          {{- if $kafka.externalPort }}
          {{- $command = concat (list "bash" "-c" (.Files.Get "scripts/kafka-address.sh") "kafka-address") ($command | default (list "walnut")) }}
          {{- end }}
          {{- if .Values.lookUpZone }}
          {{- $command = concat (list "bash" "-c" `WALNUT_NODE_ZONE=${WALNUT_NODE_ZONE:-$(cat /tmp/zone)} exec "$@"` "zone") ($command | default (list "walnut")) }}
          {{- end }}
          {{- with $command }}
          command: {{- toYaml . | nindent 12 }}
          {{- end }}
          args: [server, --config, /etc/walnut/walnut.yaml]
          env:
            - name: WALNUT_NODE_ID
              valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.name}}
            {{- /* Variables, and not keys of the file, because an older image ignores only those. */}}
            - name: WALNUT_NODE_MACHINE
              valueFrom: {fieldRef: {apiVersion: v1, fieldPath: spec.nodeName}}
            - name: WALNUT_NODE_ZONE
              valueFrom: {fieldRef: {apiVersion: v1, fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            {{- $settings := include "walnut.settings" (list "" .Values.config) }}
            {{- if not (contains "\nnode.stop-delay=" $settings) }}
            - {name: WALNUT_NODE_STOP_DELAY, value: 5s}
            {{- end }}
            {{- if and $kafka.podServices (not (contains "\nkafka.address=" $settings)) }}
            - {name: WALNUT_KAFKA_ADDRESS, value: "$(WALNUT_NODE_ID).{{ include "walnut.domain" . }}"}
            {{- end }}
            - name: WALNUT_PEERS
              valueFrom: {configMapKeyRef: {name: {{ include "walnut.name" . }}-members, key: peers}}
            - name: FOUNDED
              {{- /* start.sh sets cluster.join in the environment, which takes precedence over the file. */}}
              {{- if eq (dig "cluster" "join" (get .Values.config "cluster.join") .Values.config | toString | lower) "always" }}
              value: "true"
              {{- else }}
              valueFrom: {configMapKeyRef: {name: {{ include "walnut.name" . }}-founded, key: founded, optional: true}}
              {{- end }}
            - name: WALNUT_HTTP_PORT
              value: {{ dig "http" "port" .Values.ports.http .Values.config | int | quote }}
            - name: WALNUT_DATA_DIR
              value: /var/lib/walnut/data
            {{- if $kafka.externalPort }}
            - name: EXTERNAL_HOST
              {{- with $kafka.host }}
              value: {{ quote . }}
              {{- else }}
              valueFrom: {fieldRef: {apiVersion: v1, fieldPath: status.hostIP}}
              {{- end }}
            - {name: EXTERNAL_PORT, value: {{ quote $kafka.externalPort }}}
            {{- with $kafka.firstNodePort }}
            - {name: FIRST_NODE_PORT, value: {{ quote . }}}
            {{- end }}
            {{- end }}
            {{- with .Values.heap }}
            - name: WALNUT_HEAP
              value: {{ quote . }}
            {{- end }}
            # For `kubectl exec ... walnut`. The certificate of an existing secret need not be valid for 127.0.0.1.
            - name: WALNUT_ENDPOINTS
              value: $(WALNUT_NODE_ID).{{ include "walnut.name" . }}-headless.{{ include "walnut.domain" . }}:{{ .Values.ports.client }}
            {{- if $security.secure }}
            - name: WALNUT_CLIENT_TLS_DIR
              value: /etc/walnut-admin
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: client, containerPort: {{ .Values.ports.client }}}
            - {name: peer, containerPort: {{ .Values.ports.peer }}}
            - {name: http, containerPort: {{ .Values.ports.http }}}
            {{- with include "walnut.restPort" . }}
            - {name: rest, containerPort: {{ . }}}
            {{- end }}
            {{- with $kafka.port }}
            - {name: kafka, containerPort: {{ . }}}
            {{- end }}
            {{- with $kafka.externalPort }}
            - {name: kafka-external, containerPort: {{ . }}}
            {{- end }}
          # Recovery may take its time; liveness counts only after it.
          startupProbe:
            httpGet: {path: /startupz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
            {{- if $security.secure }}
            timeoutSeconds: 2
            {{- end }}
            failureThreshold: {{ div (.Values.startupTimeoutSeconds | default 3600) 2 }}
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          livenessProbe:
            httpGet: {path: /livez, port: http, scheme: {{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          securityContext: {{ include "walnut.containerSecurity" . }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/walnut}
            - {name: config, mountPath: /etc/walnut, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- /* Whole directories: Kubernetes does not update a file that is mounted with subPath. */}}
            {{- range $volume, $secret := $secrets }}
            - {name: {{ $volume }}, mountPath: /etc/walnut-{{ $volume }}, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        {{- /* Mode 0440: the files belong to root, and the node reads them through fsGroup. */}}
        {{- range $volume, $secret := $secrets }}
        - name: {{ $volume }}
          secret: {secretName: {{ $secret | quote }}, defaultMode: 288}
        {{- end }}
        - name: config
          configMap: {name: {{ include "walnut.name" . }}}
        - name: tmp
          emptyDir: {}
        {{- if .Values.lookUpZone }}
        - name: api
          {{- include "walnut.apiAccess" . | nindent 10 }}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  # With the fields that the server would add, because server-side apply compares the list as a whole.
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec: {{- include "walnut.claimSpec" . | nindent 8 }}
      status: {phase: Pending}
