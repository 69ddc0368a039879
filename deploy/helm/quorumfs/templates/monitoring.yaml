{{- if .Values.metrics.serviceMonitor }}
{{- $name := include "quorumfs.name" . }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "quorumfs.metadata" (list . "") | nindent 2 }}
    {{- range $label, $value := .Values.metrics.labels }}
    {{ $label }}: {{ quote $value }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "quorumfs.selector" . | nindent 6 }}
  endpoints:
    {{- range $process, $port := dict "supernode" "console" "datanode" "node-metrics" "s3-gateway" "s3-metrics" }}
    - port: {{ $port }}
      scheme: https
      interval: 15s
      {{- with $.Values.metrics.caSecret }}
      tlsConfig: { serverName: localhost, ca: { secret: { name: {{ quote . }}, key: ca.crt } } }
      {{- else }}
      tlsConfig: { serverName: localhost, ca: { configMap: { name: {{ $name }}-authority, key: ca.crt } } }
      {{- end }}
      {{- if ne $process "s3-gateway" }}
      {{- $secret := $.Values.metrics.existingSecret | default (printf "%s-key-helm-prometheus" $name) }}
      # Only an access key gets the metrics of each bucket.
      basicAuth:
        username: { name: {{ quote $secret }}, key: AWS_ACCESS_KEY_ID }
        password: { name: {{ quote $secret }}, key: AWS_SECRET_ACCESS_KEY }
      {{- end }}
      # The labels that the alerts and dashboards expect.
      relabelings:
        - { action: replace, targetLabel: job, replacement: {{ eq $process "s3-gateway" | ternary "quorumfs-s3" "quorumfs" }} }
        - { action: replace, targetLabel: process, replacement: {{ $process }} }
        {{- if eq $process "datanode" }}
        - { action: replace, targetLabel: node, sourceLabels: [__meta_kubernetes_pod_name] }
        - { action: replace, targetLabel: zone, sourceLabels: [__meta_kubernetes_pod_node_name] }
        {{- else if eq $process "supernode" }}
        - action: keep
          sourceLabels: [__meta_kubernetes_pod_name]
          regex: ".*-[0-{{ sub (include "quorumfs.superNodeCount" $) 1 }}]"
        {{- end }}
    {{- end }}
{{- end }}
{{- if .Values.metrics.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "quorumfs.metadata" (list . "") | nindent 2 }}
    {{- range $label, $value := .Values.metrics.labels }}
    {{ $label }}: {{ quote $value }}
    {{- end }}
spec:
  {{- .Files.Get "files/alerts.yml" | nindent 2 }}
{{- end }}
