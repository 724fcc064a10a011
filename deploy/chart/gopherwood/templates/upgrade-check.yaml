{{- if include "gopherwood.checksUpgrades" . }}
{{- $name := include "gopherwood.fullname" . }}
{{- /* Silence is a refusal only if servers are known to be ready, under a network policy that admits this job. */}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $mustAnswer := and (dig "status" "readyReplicas" 0 $live) (dig "metadata" "annotations" "gopherwood/upgrade-check" "" $live) }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-check
  labels: {{- include "gopherwood.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 240 # less than Helm's own timeout
  ttlSecondsAfterFinished: 600
  template:
    metadata:
      labels: # not the servers' selector: services and the disruption budget must not count this pod
        {{- $own := include "gopherwood.checkSelector" . | fromYaml }}
        {{- merge $own (dict "sidecar.istio.io/inject" "false") .Values.podLabels | toYaml | nindent 8 }}
      annotations:
        linkerd.io/inject: disabled # a sidecar would keep the job from ending
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: check
          image: {{ include "gopherwood.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [gopherwood, cluster, check-restart]
          args:
            - --admin={{ include "gopherwood.admin" . }}
            - --keep={{ until (int .Values.replicaCount) | join "," }}
            - --timeout=15s
            - --override-hint=to proceed anyway, use helm upgrade --no-hooks, or set upgradeCheck.enabled=false
            {{- if not $mustAnswer }}
            - --allow-absent
            {{- end }}
          env:
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {cpu: 500m, memory: 128Mi}
          securityContext: {{- toYaml .Values.containerSecurityContext | nindent 12 }}
{{- end }}
