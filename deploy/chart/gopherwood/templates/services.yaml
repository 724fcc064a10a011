# Client service: routes to ready servers.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "gopherwood.fullname" . | quote }}
  labels: {{- include "gopherwood.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "gopherwood.selector" . | nindent 4 }}
  ports:
    - name: client
      port: {{ .Values.service.ports.client }}
      targetPort: client
    {{- if .Values.tls.client.enabled }}
    - name: client-tls
      port: {{ .Values.tls.client.port }}
      targetPort: client-tls
    {{- end }}
---
# Headless service: publishes each pod before it is ready, because servers must reach each other to become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "gopherwood.fullname" . }}-headless
  labels:
    {{- include "gopherwood.labels" . | nindent 4 }}
    app.kubernetes.io/component: headless
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "gopherwood.selector" . | nindent 4 }}
  ports:
    - name: client
      port: 2181
      targetPort: client
    {{- if .Values.tls.client.enabled }}
    - name: client-tls
      port: {{ .Values.tls.client.port }}
      targetPort: client-tls
    {{- end }}
    - name: peer
      port: 2888
      targetPort: peer
    - name: admin
      port: 8080
      targetPort: admin
