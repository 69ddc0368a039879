{{- /* With --reuse-values, a release of chart 0.2.0 lacks these values. */}}
{{- $await := .Values.awaitPods | default dict }}
{{- if dig "enabled" true $await }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "quorumfs.metadata" (list . "-await-pods") | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    # After the Job that empties pods, which can take hours.
    helm.sh/hook-weight: "1"
spec:
  backoffLimit: 0
  template:
    metadata:
      {{- include "quorumfs.jobPodMetadata" . | nindent 6 }}
    spec:
      {{- include "quorumfs.pod" . | nindent 6 }}
      automountServiceAccountToken: false
      restartPolicy: Never
      containers:
        - {{ include "quorumfs.container" . | indent 10 | trim }}
          command: [node, -e, {{ .Files.Get "files/await-pods.js" | toJson }}]
          # The pods that run now, which are not always those of the new values.
          envFrom:
            - configMapRef: { name: {{ include "quorumfs.name" . }}-peers, optional: true }
          env:
            - { name: PODS, value: {{ .Values.replicaCount | quote }} }
            - { name: PROBE_PORT, value: "7090" }
            - { name: WAIT_SECONDS, value: {{ dig "seconds" 120 $await | quote }} }
          resources:
            requests: { cpu: 100m, memory: 128Mi }
{{- end }}
