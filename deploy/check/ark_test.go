package check

import (
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/v2/lint"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"gopherwood/deploy/check/chart"
)

const (
	arkFolder = "../chart/ark"
	arkTLS    = "tls: {enabled: true, serverSecret: s, clientSecret: c, monitoringSecret: m}\n"
)

func parse(t *testing.T, text string) (object map[string]any) {
	t.Helper()
	if err := yaml.UnmarshalStrict([]byte(text), &object); err != nil {
		t.Fatal(err)
	}
	return object
}

// renderArk renders Ark's chart over live objects. With a StatefulSet among them, it is an upgrade.
func renderArk(t *testing.T, values string, live ...map[string]any) (*chart.Objects, error) {
	t.Helper()
	upgrade := slices.ContainsFunc(live, func(o map[string]any) bool { return o["kind"] == "StatefulSet" })
	release := common.ReleaseOptions{Name: "ark", Namespace: "prod", IsUpgrade: upgrade, IsInstall: !upgrade}
	text, _, err := chart.RenderOver(arkFolder, release, parse(t, values), live...)
	if err != nil {
		return nil, err
	}
	objects, err := chart.Decode(text)
	if err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	return objects, nil
}

func mustRenderArk(t *testing.T, values string, live ...map[string]any) *chart.Objects {
	t.Helper()
	o, err := renderArk(t, values, live...)
	if err != nil {
		t.Fatalf("%s: %v", values, err)
	}
	return o
}

func TestArkLint(t *testing.T) {
	for _, m := range lint.RunAll(arkFolder, nil, "prod").Messages {
		if !strings.Contains(m.Err.Error(), "icon is recommended") {
			t.Error(m)
		}
	}
	version, err := os.ReadFile("../../VERSION")
	image := mustRenderArk(t, "").StatefulSet.Spec.Template.Spec.Containers[0].Image
	if err != nil || image != "gopherwood:"+strings.TrimSpace(string(version)) {
		t.Errorf("the image is %s, and the version %s: %v", image, version, err)
	}
}

// Each pod defines the volumes and variables that its containers use, and only the mount is privileged.
func TestArkPods(t *testing.T) {
	for _, values := range []string{
		"", arkTLS + "failureDomain: a.io/zone\nmetrics: {serviceMonitor: {enabled: true}, dashboard: {enabled: true}}",
		"{replicaCount: 1, metadataServers: 1, initialCopies: 1, resources: {limits: null}, mount: {enabled: false}}",
		"{replicaCount: 40, metadataServers: 5, persistence: {disks: {count: 12}}, mount: {readOnly: true}}",
	} {
		o := mustRenderArk(t, values)
		servers := o.StatefulSet.Spec.Template.Spec
		for _, claim := range o.StatefulSet.Spec.VolumeClaimTemplates {
			servers.Volumes = append(servers.Volumes, corev1.Volume{Name: claim.Name})
		}
		pods := map[string]corev1.PodSpec{"servers": servers}
		if o.DaemonSet != nil {
			pods["mount"] = o.DaemonSet.Spec.Template.Spec
		}
		for event, job := range o.Hooks {
			pods[event] = job.Spec.Template.Spec
		}
		for name, pod := range pods {
			for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
				problem := checkContainer(pod, c)
				if problem != "" || (c.SecurityContext.Privileged != nil) != (name == "mount") {
					t.Errorf("%s: %s/%s: %s %v", values, name, c.Name, problem, c.SecurityContext)
				}
			}
		}
	}
}

func checkContainer(pod corev1.PodSpec, c corev1.Container) string {
	for _, m := range c.VolumeMounts {
		if !slices.ContainsFunc(pod.Volumes, func(v corev1.Volume) bool { return v.Name == m.Name }) {
			return "no volume " + m.Name
		}
	}
	text := strings.Join(c.Args, " ")
	for _, v := range slices.Backward(c.Env) { // a value may use the variables before it
		text = strings.ReplaceAll(text, "$("+v.Name+")", "") + " " + v.Value
	}
	if strings.Contains(text, "$(") {
		return "an undefined variable in " + text
	}
	return ""
}

func TestArkClaims(t *testing.T) {
	o := mustRenderArk(t, `mount: {namespaces: [a, prod, "123"]}`)
	directory := o.DaemonSet.Spec.Template.Spec.Volumes[0].HostPath.Path + "/ark"
	var namespaces []string
	for i, claim := range o.Claims {
		v, directory := o.Volumes[i], directory+strings.Replace(strings.TrimPrefix(claim.Name, "ark"), "-", "/", 1)
		if claim.Spec.VolumeName != v.Name || v.Spec.ClaimRef.Namespace != claim.Namespace ||
			v.Spec.HostPath.Path != directory || *v.Spec.HostPath.Type != corev1.HostPathDirectory {
			t.Errorf("%s/%s is not bound to the mount's directory: %+v", claim.Namespace, claim.Name, v.Spec)
		}
		namespaces = append(namespaces, claim.Namespace+"/"+claim.Name)
	}
	want := []string{"a/ark", "a/ark-read-only", "prod/ark", "prod/ark-read-only", "123/ark", "123/ark-read-only"}
	if !slices.Equal(namespaces, want) {
		t.Errorf("the claims are %v", namespaces)
	}
}

func TestArkRefusesReadOnlyOnTheWritableClaim(t *testing.T) {
	o := mustRenderArk(t, "mount: {namespaces: [a]}")
	policy, binding := o.Others["ValidatingAdmissionPolicy"], o.Others["ValidatingAdmissionPolicyBinding"]
	if !strings.Contains(fmt.Sprint(policy), "use the claim ark-read-only") ||
		!strings.Contains(fmt.Sprint(binding), "values:[a prod]") {
		t.Errorf("the policy is %v, and its binding %v", policy, binding)
	}
	for _, values := range []string{"admissionPolicy: false", "readOnly: true", "enabled: false"} {
		policy := mustRenderArk(t, "mount: {"+values+"}").Others["ValidatingAdmissionPolicy"]
		if strings.Contains(fmt.Sprint(policy), "ark-read-only") || policy != nil && values != "readOnly: true" {
			t.Errorf("%s: there is a policy", values)
		}
	}
}

func TestArkWrongValues(t *testing.T) {
	claim := func(server int) map[string]any {
		annotations := mustRenderArk(t, "").StatefulSet.Spec.VolumeClaimTemplates[0].Annotations
		text, _ := yaml.Marshal(map[string]any{"name": fmt.Sprint("data-ark-", server), "annotations": annotations})
		return map[string]any{"kind": "PersistentVolumeClaim", "metadata": parse(t, string(text))}
	}
	for values, want := range map[string]string{
		"replicas: 3":                                   "replicas",
		"replicaCount: 2":                               "at least metadataServers",
		"metadataServers: 2":                            "metadataServers",
		"initialCopies: 4":                              "exceeds replicaCount",
		"{replicaCount: 5, metadataServers: 5}":         "metadataServers is 3 on the existing volumes",
		"persistence: {disks: {count: 1}}":              "persistence.disks.count is 2 on the existing volumes",
		"replicaCount: 3":                               "set replicaCount=5",
		"persistence: {disks: {size: 100}}":             "size",
		"persistence: {disks: {count: 16}}":             "at least 2304Mi",
		"resources: {limits: {memory: 0.4Gi}}":          "at least 512Mi",
		"resources: {limits: {memory: 500000000}}":      "at least 512Mi",
		"mount: {resources: {limits: {memory: 512Mi}}}": "at least 768Mi",
		"mount: {memory: 1MiB}":                         "memory",
		"mount: {hostPath: /run/../etc}":                "hostPath",
		"tls: {enabled: true}":                          "needs tls.serverSecret",
		"tls: {clientSecret: a}":                        "no effect",
		"tls: {caConfigMap: a}":                         "no effect",
		"extraFlags: [--disk=/tmp]":                     "the chart's own",
		"podLabels: {app.kubernetes.io/name: other}":    "identifies the pods",
		"failureDomain: 'a\"; b'":                       "failureDomain",
	} {
		if _, err := renderArk(t, values, claim(1), claim(5)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", values, err, want)
		}
	}
	mustRenderArk(t, "replicaCount: 5", claim(1), claim(5))
}

// An upgrade needs a healthy cluster only if it stops servers, and a scale-down always needs an answer.
func TestArkUpgradeCheck(t *testing.T) {
	installed := mustRenderArk(t, "replicaCount: 4").StatefulSet
	const none, lenient, strict = "", "unless absent", "always"
	for _, c := range []struct {
		values string
		ready  int
		want   string
	}{
		{"replicaCount: 5", 3, none},
		{"{replicaCount: 4, mount: {memory: 1GiB}}", 3, none},
		{"{replicaCount: 4, image: {tag: next}}", 3, strict},
		{"{replicaCount: 4, image: {tag: next}}", 0, lenient},
		{"{replicaCount: 4, image: {tag: next}, updateStrategy: OnDelete}", 3, none},
		{"{replicaCount: 3, updateStrategy: OnDelete}", 0, strict},
	} {
		installed.Status.ReadyReplicas = int32(c.ready)
		text, _ := yaml.Marshal(installed)
		o := mustRenderArk(t, c.values, parse(t, string(text)))
		got, containers := none, o.Hooks["pre-upgrade"].Spec.Template.Spec.Containers
		if len(containers) > 1 {
			got = map[bool]string{true: lenient, false: strict}[slices.Contains(containers[1].Args, "--allow-absent")]
		}
		if got != c.want || strings.Join(containers[0].Args, " ") != args(o) {
			t.Errorf("%s with %d ready: checks %q, want %q", c.values, c.ready, got, c.want)
		}
		if len(o.Hooks["pre-rollback"].Spec.Template.Spec.Containers) != 2 {
			t.Errorf("%s: a rollback to it is not checked", c.values)
		}
	}
}

// The shared templates read these values, so both charts have to accept the same.
func TestSchemasAgree(t *testing.T) {
	var all []map[string]any
	for _, folder := range []string{chartFolder, arkFolder} {
		text, err := os.ReadFile(folder + "/values.schema.json")
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, parse(t, string(text))["properties"].(map[string]any))
	}
	for key := range all[0] {
		differs := slices.Contains([]string{"replicaCount", "persistence", "tls"}, key)
		if other, ok := all[1][key]; ok && !differs && !reflect.DeepEqual(all[0][key], other) {
			t.Errorf("the schemas differ for %s", key)
		}
	}
}

func TestArkRefusesWhatARolloutCannotChange(t *testing.T) {
	installed := mustRenderArk(t, arkTLS)
	var live []map[string]any
	for _, object := range []any{installed.StatefulSet, installed.DaemonSet} {
		text, _ := yaml.Marshal(object)
		live = append(live, parse(t, string(text)))
	}
	for values, want := range map[string]string{
		"":                                       "tls.enabled is true",
		"updateStrategy: OnDelete":               "<nil>",
		arkTLS + "mount: {hostPath: /run/other}": "restore mount.hostPath",
		arkTLS + "persistence: {disks: {size: 9Gi}}":    "to expand the volumes",
		arkTLS + "persistence: {disks: {size: 8192Mi}}": "<nil>",
	} {
		if _, err := renderArk(t, values, live...); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %q", values, err, want)
		}
	}
	claim := parse(t, "{kind: PersistentVolumeClaim, metadata: {name: ark, deletionTimestamp: now}}")
	if _, err := renderArk(t, "", claim); !strings.Contains(fmt.Sprint(err), "stop the pods") {
		t.Errorf("a claim that is being deleted: %v", err)
	}
}
