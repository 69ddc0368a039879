{{- $name := include "quorumfs.name" . }}
{{- $env := list }}
{{- $keys := list }}
{{- range $index, $key := .Values.keys }}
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
{{- /* An empty list is left out, so that it prunes nothing. */}}
{{- $file := dict }}
{{- range $section, $items := dict "buckets" .Values.buckets "keys" $keys "notificationTargets" .Values.notificationTargets }}
  {{- if $items }}{{ $_ := set $file $section $items }}{{ end }}
{{- end }}
{{- if $file }}
{{- /* Kubernetes expands $(NAME) in a value, and turns $$ into $. */}}
{{- $env = append $env (dict "name" "DECLARED" "value" (toPrettyJson $file | replace "$" "$$")) }}
{{- $script := printf "printenv DECLARED | quorumfs apply - --prune=%t" .Values.apply.prune }}
{{- $spec := include "quorumfs.job" (dict "root" . "script" $script "env" $env) }}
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
{{- end }}
