{{- /* Before an upgrade deletes pods, this moves their files to the others. If it fails, no pod is deleted. */}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "quorumfs.name" .) }}
{{- if gt (dig "spec" "replicas" 0 $running | int) (int .Values.replicaCount) }}
{{- $env := list (dict "name" "PODS" "value" (toString .Values.replicaCount)) (dict "name" "SCRIPT" "value" (.Files.Get "files/shrink.js")) }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "quorumfs.metadata" (list . "-shrink") | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade
spec:
  {{- include "quorumfs.job" (dict "root" . "script" `node -e "$SCRIPT"` "env" $env) | nindent 2 }}
{{- end }}
