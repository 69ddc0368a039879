{{/* Short enough for the suffixes of pods and Jobs. */}}
{{- define "quorumfs.name" -}}
{{- $name := ternary .Release.Name (printf "%s-quorumfs" .Release.Name) (contains "quorumfs" .Release.Name) -}}
{{- .Values.fullnameOverride | default $name | trunc 45 | trimSuffix "-" -}}
{{- end }}

{{- define "quorumfs.labels" -}}
app.kubernetes.io/name: quorumfs
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* Selects the servers, and not the pods of Jobs. */}}
{{- define "quorumfs.selector" -}}
app.kubernetes.io/name: quorumfs
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/component: server
{{- end }}

{{/* The metadata of an object. Takes the root context and the suffix of the name. */}}
{{- define "quorumfs.metadata" -}}
{{- $ := first . -}}
name: {{ include "quorumfs.name" $ }}{{ last . }}
namespace: {{ $.Release.Namespace | quote }}
labels:
  {{- include "quorumfs.labels" $ | nindent 2 }}
{{- end }}

{{/* A pod's DNS name is its name, a dot, and this. */}}
{{- define "quorumfs.podDomain" -}}
{{ include "quorumfs.name" . }}-pods.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The DNS names of the first pods, with commas. Takes the root context and their number. */}}
{{- define "quorumfs.hosts" -}}
{{- $ := first . -}}
{{- range $index := until (int (last .)) -}}
{{ if $index }},{{ end }}{{ include "quorumfs.name" $ }}-{{ $index }}.{{ include "quorumfs.podDomain" $ }}
{{- end -}}
{{- end }}

{{/* A new cluster of six pods survives losing two, and so must its SuperNodes. A running one keeps its number. */}}
{{- define "quorumfs.superNodes" -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "quorumfs.name" .) -}}
{{- $flag := dig "spec" "template" "spec" "containers" list $running | toJson | regexFind "--supernodes=[0-9]" -}}
{{ .Values.superNodes | default (trimPrefix "--supernodes=" $flag) | default (ge (int .Values.replicaCount) 6 | ternary 5 3) }}
{{- end }}

{{- define "quorumfs.superNodeCount" -}}
{{ min .Values.replicaCount (include "quorumfs.superNodes" . | int) }}
{{- end }}

{{- define "quorumfs.serviceHost" -}}
{{ include "quorumfs.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "quorumfs.scheme" -}}
http{{ if not .Values.s3.allowHttp }}s{{ end }}
{{- end }}

{{- define "quorumfs.serviceUrl" -}}
{{ include "quorumfs.scheme" . }}://{{ include "quorumfs.serviceHost" . }}:9000
{{- end }}

{{- define "quorumfs.publicUrl" -}}
{{- $ingress := .Values.ingress.s3 -}}
{{- if .Values.s3.publicUrl -}}
{{ .Values.s3.publicUrl }}
{{- else if $ingress.host -}}
{{ if $ingress.tlsSecret }}https{{ else }}{{ include "quorumfs.scheme" . }}{{ end }}://{{ $ingress.host }}
{{- else -}}
{{ include "quorumfs.serviceUrl" . }}
{{- end -}}
{{- end }}

{{- define "quorumfs.secretName" -}}
{{ .Values.secret.existingSecret | default (include "quorumfs.name" .) }}
{{- end }}

{{/* The keys of the values, and the one for Prometheus, as JSON. */}}
{{- define "quorumfs.keys" -}}
{{- $scraper := dict "name" "helm-prometheus" "allow" (list "observe:*") "existingSecret" .Values.metrics.existingSecret -}}
{{- concat (.Values.keys | default list) (ternary (list $scraper) list .Values.metrics.serviceMonitor) | toJson -}}
{{- end }}

{{/* What the specs of all pods have in common. */}}
{{- define "quorumfs.pod" -}}
# Nothing here reads the variables that Kubernetes sets for each Service.
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
priorityClassName: {{ .Values.priorityClassName | quote }}
{{- end }}

{{- define "quorumfs.container" -}}
name: quorumfs
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext: {{ toJson .Values.securityContext }}
terminationMessagePolicy: FallbackToLogsOnError
{{- end }}

{{- define "quorumfs.volumes" -}}
- name: secret
  secret:
    secretName: {{ include "quorumfs.secretName" . }}
    items: [{ key: {{ .Values.secret.key | quote }}, path: secret }]
    defaultMode: 0440
- name: tmp
  emptyDir: {}
{{- end }}

{{- define "quorumfs.mounts" -}}
- { name: secret, mountPath: /run/quorumfs/cluster, readOnly: true }
- { name: tmp, mountPath: /tmp }
{{- end }}

{{- define "quorumfs.jobPodMetadata" -}}
annotations: {{ toJson .Values.podAnnotations }}
labels:
  {{- include "quorumfs.labels" . | nindent 2 }}
  {{- range $name, $value := .Values.podLabels }}
  {{ $name }}: {{ $value | quote }}
  {{- end }}
{{- end }}

{{/* The spec of a Job that logs in as the administrator. Takes root (the context), script, env, and maybe an account. */}}
{{- define "quorumfs.job" -}}
{{- $ := .root -}}
backoffLimit: 6
podFailurePolicy:
  rules:
    # Invalid input: another attempt cannot succeed.
    - { action: FailJob, onExitCodes: { operator: In, values: [2] } }
template:
  metadata:
    {{- include "quorumfs.jobPodMetadata" $ | nindent 4 }}
  spec:
    {{- include "quorumfs.pod" $ | nindent 4 }}
    automountServiceAccountToken: {{ hasKey . "account" }}
    {{- with .account }}
    serviceAccountName: {{ quote . }}
    {{- end }}
    restartPolicy: Never
    containers:
      - {{ include "quorumfs.container" $ | indent 8 | trim }}
        command:
          - sh
          - -euc
          - |
            quorumfs login "$SUPERNODES" --secret-file /run/quorumfs/cluster/secret --timeout 10m
            until quorumfs status --output json | grep -q '"ready": *true'; do echo "waiting for the cluster"; sleep 5; done
            {{- .script | nindent 12 }}
        env:
          - { name: HOME, value: /tmp }
          - name: SUPERNODES
            value: {{ include "quorumfs.hosts" (list $ (include "quorumfs.superNodeCount" $)) }}
          {{- toYaml .env | nindent 10 }}
        resources:
          requests: { cpu: 100m, memory: 128Mi }
        volumeMounts:
          {{- include "quorumfs.mounts" $ | nindent 10 }}
    volumes:
      {{- include "quorumfs.volumes" $ | nindent 6 }}
{{- end }}
