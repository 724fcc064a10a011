{{- $mount := .Values.mount }}
{{- if and $mount.enabled $mount.admissionPolicy (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) }}
{{- $name := include "gopherwood.fullname" . }}
{{- $policy := printf "ark.%s.%s" .Release.Namespace $name }}
# The chart's checks of these changes need lookup, which finds nothing under helm template.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $policy }}.updates
  labels: {{- include "gopherwood.labels" . | nindent 4 }}
spec:
  matchConstraints:
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], operations: [UPDATE], resources: [statefulsets], resourceNames: [{{ quote $name }}]}
      - {apiGroups: [apps], apiVersions: [v1], operations: [UPDATE], resources: [daemonsets], resourceNames: [{{ $name }}-mount]}
  variables:
    - name: tls
      expression: >-
        [oldObject, object].map(o, o.spec.template.spec.?volumes.orValue([]).exists(v, v.name.startsWith('tls-')))
    - name: hostPath
      expression: >-
        [oldObject, object].map(o,
        o.spec.template.spec.?volumes.orValue([]).filter(v, v.name == 'volumes').map(v, v.hostPath.path))
  validations:
    - expression: >-
        variables.tls[0] == variables.tls[1] || object.metadata.?annotations[?'gopherwood/servers-update'].orValue('') == 'OnDelete'
      message: "servers with and without TLS cannot communicate: restore tls.enabled, or see docs/ark/kubernetes.md#tls"
    - expression: variables.hostPath[0] == variables.hostPath[1]
      message: "running pods use the mounts below the previous path: restore mount.hostPath"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $policy }}.updates
  labels: {{- include "gopherwood.labels" . | nindent 4 }}
spec:
  policyName: {{ $policy }}.updates
  validationActions: [Deny]
  matchResources:
    namespaceSelector:
      matchLabels: {kubernetes.io/metadata.name: {{ quote .Release.Namespace }}}
{{- if not $mount.readOnly }}
---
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
          values: {{ append (get $mount "namespaces" | default list) .Release.Namespace | uniq | toJson }}
{{- end }}
{{- end }}
