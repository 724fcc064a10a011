{{- /*
Pods of chart versions up to 0.3.0 read zoo.cfg from this ConfigMap. It stays as it is while such a pod may still start.
*/}}
{{- $name := include "gopherwood.fullname" . }}
{{- $old := lookup "v1" "ConfigMap" .Release.Namespace $name }}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $rolling := ne (dig "status" "currentRevision" "" $live) (dig "status" "updateRevision" "" $live) }}
{{- $mounted := not (dig "spec" "template" "metadata" "annotations" "gopherwood/zoo.cfg" "" $live) }}
{{- if and (eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $old) .Release.Name) (or $mounted $rolling) }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ quote $name }}
  labels: {{- include "gopherwood.labels" . | nindent 4 }}
data: {{- toYaml $old.data | nindent 2 }}
{{- end }}
