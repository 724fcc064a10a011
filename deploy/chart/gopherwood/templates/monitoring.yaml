{{- with .Values.metrics }}
{{- if .serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "gopherwood.fullname" $ }}
  labels:
    {{- include "gopherwood.labels" $ | nindent 4 }}
    {{- with .serviceMonitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels:
      {{- include "gopherwood.selector" $ | nindent 6 }}
      app.kubernetes.io/component: headless
  endpoints:
    - port: admin
      path: /metrics
      interval: {{ .serviceMonitor.interval }}
      relabelings: # the pod's name, not its address, which changes
        - sourceLabels: [__meta_kubernetes_pod_name]
          targetLabel: instance
        - targetLabel: job # one job per ensemble, as the dashboard and alerts expect
          replacement: {{ $.Release.Namespace }}/{{ include "gopherwood.fullname" $ }}
{{- end }}
{{- if .prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "gopherwood.fullname" $ }}
  labels:
    {{- include "gopherwood.labels" $ | nindent 4 }}
    {{- with .prometheusRule.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  {{- $.Files.Get "files/alerts.yaml" | nindent 2 }}
{{- end }}
{{- if .dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "gopherwood.fullname" $ }}-dashboard
  labels:
    {{- include "gopherwood.labels" $ | nindent 4 }}
    {{- with .dashboard.labels }}{{ toYaml . | nindent 4 }}{{ end }}
data:
  gopherwood.json: |
    {{- $.Files.Get "files/gopherwood.json" | nindent 4 }}
{{- end }}
{{- end }}
