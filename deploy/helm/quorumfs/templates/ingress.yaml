{{- range $port, $suffix := dict "s3" "" "console" "-console" }}
{{- $ingress := get $.Values.ingress $port }}
{{- if $ingress.host }}
{{- $isHttps := or (eq $port "console") (not $.Values.s3.allowHttp) }}
{{- /* Some controllers go by the Service's appProtocol instead. */}}
{{- $backend := ternary (dict "nginx.ingress.kubernetes.io/backend-protocol" "HTTPS") dict $isHttps }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  {{- include "quorumfs.metadata" (list $ $suffix) | nindent 2 }}
  annotations: {{ merge dict $ingress.annotations $backend | toJson }}
spec:
  {{- with $ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- if or $isHttps $ingress.tlsSecret }}
  # Without a Secret, the controller presents its default certificate.
  tls:
    - hosts: [{{ quote $ingress.host }}]
      {{- with $ingress.tlsSecret }}
      secretName: {{ quote . }}
      {{- end }}
  {{- end }}
  rules:
    - host: {{ quote $ingress.host }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service: { name: {{ include "quorumfs.name" $ }}{{ $suffix }}, port: { name: {{ $port }} } }
{{- end }}
{{- end }}
