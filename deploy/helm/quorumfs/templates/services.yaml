apiVersion: v1
kind: Service
metadata:
  {{- include "quorumfs.metadata" (list . "") | nindent 2 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "quorumfs.selector" . | nindent 4 }}
  ports:
    - { name: s3, port: 9000, targetPort: s3, appProtocol: {{ include "quorumfs.scheme" . }} }
---
# Gives each pod its DNS name. The pods must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "quorumfs.metadata" (list . "-pods") | nindent 2 }}
    app.kubernetes.io/component: server
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "quorumfs.selector" . | nindent 4 }}
  ports:
    - { name: supernode, port: 7000 }
    - { name: datanode, port: 7001 }
    - { name: console, port: 7080 }
    - { name: probes, port: 7090 }
    - { name: node-metrics, port: 7101 }
    - { name: s3-metrics, port: 7180 }
---
# Only the first pods have a console, and a selector can name just one of them.
apiVersion: v1
kind: Service
metadata:
  {{- include "quorumfs.metadata" (list . "-console") | nindent 2 }}
spec:
  publishNotReadyAddresses: true
  selector:
    {{- include "quorumfs.selector" . | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ include "quorumfs.name" . }}-0
  ports:
    - { name: console, port: 7080, appProtocol: https }
