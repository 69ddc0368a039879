{{- $name := include "quorumfs.name" . }}
{{- $env := list }}
{{- $keys := list }}
{{- range $index, $key := include "quorumfs.keys" . | fromJsonArray }}
  {{- $declared := pick $key "name" "allow" "expires" "enabled" }}
  {{- if ne $key.name "anonymous" }}
    {{- $secret := $key.existingSecret | default (printf "%s-key-%s" $name $key.name) }}
    {{- $fields := dict "accessKey" ($key.accessKeyKey | default "AWS_ACCESS_KEY_ID") "secretKey" ($key.secretKeyKey | default "AWS_SECRET_ACCESS_KEY") }}
    {{- range $field, $from := $fields }}
      {{- $variable := printf "%s_%d" (snakecase $field | upper) $index }}
      {{- $_ := set $declared $field (dict "env" $variable) }}
      {{- $env = append $env (dict "name" $variable "valueFrom" (dict "secretKeyRef" (dict "name" $secret "key" $from))) }}
    {{- end }}
  {{- end }}
  {{- $keys = append $keys $declared }}
{{- end }}
{{- /* The key for Prometheus alone must not make the file prune all others. */}}
{{- $unpruned := dict }}
{{- if and $keys (not .Values.keys) }}
  {{- $unpruned = dict "keys" $keys }}
  {{- $keys = list }}
{{- end }}
{{- /* An empty list is left out, so that it prunes nothing. */}}
{{- $file := dict }}
{{- range $section, $items := dict "buckets" .Values.buckets "keys" $keys "notificationTargets" .Values.notificationTargets }}
  {{- if $items }}{{ $_ := set $file $section $items }}{{ end }}
{{- end }}
{{- /* Kubernetes expands $(NAME) in a value, and turns $$ into $. */}}
{{- $variables := dict "DECLARED" (toPrettyJson $file | replace "$" "$$") "UNPRUNED" (toJson $unpruned) }}
{{- $_ := set $variables "PRUNE" (toString .Values.apply.prune) }}
{{- $_ := set $variables "SCRIPT" (.Files.Get "files/apply.js") }}
{{- $_ := set $variables "CONFIG_MAPS" (printf "https://$(KUBERNETES_SERVICE_HOST):$(KUBERNETES_SERVICE_PORT)/api/v1/namespaces/%s/configmaps/%s" .Release.Namespace $name) }}
{{- $_ := set $variables "TOKEN_FILE" "/var/run/secrets/kubernetes.io/serviceaccount/token" }}
{{- $_ := set $variables "NODE_EXTRA_CA_CERTS" "/var/run/secrets/kubernetes.io/serviceaccount/ca.crt" }}
{{- range $variable, $value := $variables }}
  {{- $env = append $env (dict "name" $variable "value" $value) }}
{{- end }}
{{- $account := .Values.apply.serviceAccountName | default (printf "%s-apply" $name) }}
{{- $spec := include "quorumfs.job" (dict "root" . "script" `node -e "$SCRIPT"` "env" $env "account" $account) }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- if .Values.apply.hook }}
  {{- include "quorumfs.metadata" (list . "-apply") | nindent 2 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
  {{- else }}
  {{- /* A Job cannot be changed, so each revision has its own. */}}
  {{- include "quorumfs.metadata" (list . (printf "-apply-%s" (print .Release.Revision $spec | sha256sum | trunc 8))) | nindent 2 }}
  {{- end }}
spec:
  {{- $spec | nindent 2 }}
