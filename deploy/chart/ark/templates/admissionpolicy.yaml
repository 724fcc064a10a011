{{- $mount := .Values.mount }}
{{- if and $mount.enabled $mount.admissionPolicy (not $mount.readOnly) (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) }}
{{- $name := include "gopherwood.fullname" . }}
{{- $policy := printf "ark.%s.%s" .Release.Namespace $name }}
# A container runtime applies readOnly only to the top of a volume, so such a pod could still change all files. The flag
# does work with a subPath into fs.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $policy }}
  labels: {{- include "gopherwood.labels" . | nindent 4 }}
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  variables:
    - name: volumes
      expression: >-
        object.spec.?volumes.orValue([]).filter(v, v.?persistentVolumeClaim.?claimName.orValue('') == '{{ $name }}')
    - name: containers
      expression: object.spec.containers + object.spec.?initContainers.orValue([])
  validations:
    - expression: >-
        variables.volumes.all(v, variables.containers.all(c, c.?volumeMounts.orValue([]).all(m,
        m.name != v.name ||
        !(m.?readOnly.orValue(false) || v.persistentVolumeClaim.?readOnly.orValue(false)) ||
        (m.?subPath.orValue(m.?subPathExpr.orValue('')) + '/').startsWith('fs/'))))
      message: "readOnly does not protect the files of the claim {{ $name }}: use the claim {{ $name }}-read-only instead"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $policy }}
  labels: {{- include "gopherwood.labels" . | nindent 4 }}
spec:
  policyName: {{ $policy }}
  validationActions: [Deny]
  matchResources:
    namespaceSelector:
      matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: In
          values: {{ append $mount.namespaces .Release.Namespace | uniq | toJson }}
{{- end }}
