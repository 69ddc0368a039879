{{- $name := include "quorumfs.name" . }}
{{- $running := dig "spec" dict (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) | toJson }}
{{- if and (contains "--allow-http=true" $running) (not (kindIs "bool" .Values.s3.allowHttp)) }}
{{- fail "S3 is served over plain HTTP now, and this upgrade would cut off the clients that use it. Set s3.allowHttp: true to go on, or false once they use HTTPS (see Connect in docs/guides/KUBERNETES.md)." }}
{{- end }}
# A pod reads this when it starts. It is not part of the StatefulSet, so that scaling restarts no pod.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "quorumfs.metadata" (list . "-peers") | nindent 2 }}
data:
  QUORUMFS_PEERS: {{ include "quorumfs.hosts" (list . .Values.replicaCount) }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "quorumfs.metadata" (list . "") | nindent 2 }}
spec:
  replicas: {{ .Values.replicaCount }}
  serviceName: {{ $name }}-pods
  # No pod gets ready alone. Updates still restart one pod at a time, but ignore others that are down: see await-pods.js.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "quorumfs.selector" . | nindent 6 }}
  template:
    metadata:
      annotations: {{ toJson .Values.podAnnotations }}
      labels:
        {{- include "quorumfs.selector" . | nindent 8 }}
        {{- range $label, $value := .Values.podLabels }}
        {{ $label }}: {{ $value | quote }}
        {{- end }}
    spec:
      {{- include "quorumfs.pod" . | nindent 6 }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      topologySpreadConstraints: {{ toJson .Values.topologySpreadConstraints }}
      {{- $apart := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "quorumfs.selector" . | fromYaml)) }}
      {{- if .Values.affinity }}
      affinity: {{ toJson .Values.affinity }}
      {{- else }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $apart }}]
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm: {{ toJson $apart }} }]
          {{- end }}
      {{- end }}
      containers:
        - {{ include "quorumfs.container" . | indent 10 | trim }}
          command: [quorumfs-server]
          args:
            - --host=$(POD_NAME).{{ include "quorumfs.podDomain" . }}
            - --machine=$(POD_NAME)
            - --listen=0.0.0.0
            - --supernodes={{ include "quorumfs.superNodes" . }}
            - --secret-file=/run/quorumfs/cluster/secret
            # The volume's own directory belongs to root, so it cannot be made private.
            - --data-dir=/var/lib/quorumfs/server
            - --rebalance
            - --allow-http={{ .Values.s3.allowHttp | default false }}
            - --public-url={{ include "quorumfs.publicUrl" . }}
            - --tls-name={{ $name }},{{ $name }}.{{ .Release.Namespace }}.svc,{{ include "quorumfs.serviceHost" . }}
            {{- if .Values.s3.tlsSecret }}
            - --tls-cert=/run/quorumfs/tls/tls.crt
            - --tls-key=/run/quorumfs/tls/tls.key
            {{- end }}
            {{- range $flag, $value := .Values.settings }}
            - {{ printf "--%s=%s" $flag (kindIs "string" $value | ternary $value (toJson $value)) | quote }}
            {{- end }}
          envFrom:
            - configMapRef: { name: {{ $name }}-peers }
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: HOME, value: /tmp }
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: supernode, containerPort: 7000 }
            - { name: datanode, containerPort: 7001 }
            - { name: console, containerPort: 7080 }
            - { name: probes, containerPort: 7090 }
            - { name: node-metrics, containerPort: 7101 }
            - { name: s3-metrics, containerPort: 7180 }
            - { name: s3, containerPort: 9000 }
          readinessProbe:
            httpGet: { path: /readyz, port: probes }
            periodSeconds: 2
            timeoutSeconds: 5
          livenessProbe:
            httpGet: { path: /healthz, port: probes }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          lifecycle:
            # The Service needs a moment to stop sending new requests here.
            preStop: { exec: { command: [sleep, "5"] } }
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/quorumfs }
            {{- include "quorumfs.mounts" . | nindent 12 }}
            {{- if .Values.s3.tlsSecret }}
            - { name: tls, mountPath: /run/quorumfs/tls, readOnly: true }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        {{- include "quorumfs.volumes" . | nindent 8 }}
        {{- with .Values.s3.tlsSecret }}
        - { name: tls, secret: { secretName: {{ quote . }}, defaultMode: 0440 } }
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.persistence.size }} }
{{- if and .Values.podDisruptionBudget (gt (int .Values.replicaCount) 1) }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "quorumfs.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "quorumfs.selector" . | nindent 6 }}
{{- end }}
