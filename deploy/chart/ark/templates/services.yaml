{{- $name := include "gopherwood.fullname" . }}
# Publishes each pod before it is ready, because servers must reach each other to become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-headless
  labels:
    {{- include "gopherwood.labels" . | nindent 4 }}
    app.kubernetes.io/component: headless
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "gopherwood.selector" . | nindent 4 }}
  ports:
    - {name: ark, port: 7400, targetPort: ark}
    - {name: raft, port: 7401, targetPort: raft}
    - {name: admin, port: 7402, targetPort: admin}
{{- if and .Values.mount.enabled .Values.metrics.serviceMonitor.enabled }}
---
# Lists the mounts for the ServiceMonitor.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-mount
  labels:
    {{- include "gopherwood.labels" . | nindent 4 }}
    app.kubernetes.io/component: headless
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "ark.mountSelector" . | nindent 4 }}
  ports:
    - {name: metrics, port: 9409, targetPort: metrics}
{{- end }}
