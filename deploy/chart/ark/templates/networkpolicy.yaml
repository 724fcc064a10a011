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
    - from:
        - podSelector:
            matchLabels: {{- include "gopherwood.selector" . | nindent 14 }}
    - ports: [{port: ark}, {port: admin}]
      from:
        - podSelector:
            matchLabels: {{- include "ark.mountSelector" . | nindent 14 }}
        - podSelector:
            matchLabels: {{- include "gopherwood.checkSelector" . | nindent 14 }}
        {{- with .Values.networkPolicy.clients }}{{ toYaml . | nindent 8 }}{{ end }}
    - ports: [{port: admin}]
      {{- with .Values.networkPolicy.monitors }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
