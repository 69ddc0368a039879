{{- $name := include "quorumfs.name" . }}
{{- /* The Job that applies the values fills this: see apply.js. */}}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "quorumfs.metadata" (list . "-authority") | nindent 2 }}
  annotations:
    # It describes the volumes, which outlive the release.
    helm.sh/resource-policy: keep
{{- if not .Values.apply.serviceAccountName }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "quorumfs.metadata" (list . "-apply") | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "quorumfs.metadata" (list . "-apply") | nindent 2 }}
rules:
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [{{ $name }}-authority]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "quorumfs.metadata" (list . "-apply") | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-apply }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}-apply, namespace: {{ .Release.Namespace | quote }} }
{{- end }}
