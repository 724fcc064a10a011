{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "gopherwood.fullname" . | quote }}
  labels: {{- include "gopherwood.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "gopherwood.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from: # peer traffic
        - podSelector:
            matchLabels: {{- include "gopherwood.selector" . | nindent 14 }}
    - ports:
        - port: client
        {{- if .Values.tls.client.enabled }}
        - port: client-tls
        {{- end }}
      {{- with .Values.networkPolicy.clients }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
    - ports:
        - port: admin
      {{- with .Values.networkPolicy.monitors }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- if or .Values.networkPolicy.monitors .Values.networkPolicy.clients }}
    - ports: # the chart's own jobs
        - port: admin
        - port: client
      from:
        - podSelector:
            matchLabels: {{- include "gopherwood.checkSelector" . | nindent 14 }}
    {{- end }}
{{- end }}
