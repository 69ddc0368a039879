{{- /* Generated values are read back from the cluster, so that an upgrade keeps them. */}}
{{- $name := include "quorumfs.name" . }}
{{- if not .Values.secret.existingSecret }}
{{- $had := (lookup "v1" "Secret" .Release.Namespace $name).data | default dict }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "quorumfs.metadata" (list . "") | nindent 2 }}
  annotations:
    # The volumes outlive the release, and need it.
    helm.sh/resource-policy: keep
data:
  {{ .Values.secret.key }}: {{ get $had .Values.secret.key | default (randAlphaNum 48 | b64enc) }}
{{- end }}
{{- range include "quorumfs.keys" . | fromJsonArray }}
{{- if and (not .existingSecret) (ne .name "anonymous") }}
{{- $had := (lookup "v1" "Secret" $.Release.Namespace (printf "%s-key-%s" $name .name)).data | default dict }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "quorumfs.metadata" (list $ (printf "-key-%s" .name)) | nindent 2 }}
  annotations:
    # Otherwise a reinstall would replace the key, which applications still use.
    helm.sh/resource-policy: keep
data:
  AWS_ACCESS_KEY_ID: {{ $had.AWS_ACCESS_KEY_ID | default (printf "QFS%s" (randAlpha 17 | upper) | b64enc) }}
  AWS_SECRET_ACCESS_KEY: {{ $had.AWS_SECRET_ACCESS_KEY | default (randAlphaNum 40 | b64enc) }}
  AWS_ENDPOINT_URL: {{ include "quorumfs.serviceUrl" $ | b64enc }}
  AWS_REGION: {{ b64enc "us-east-1" }}
{{- end }}
{{- end }}
