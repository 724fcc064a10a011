package check

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/chart/common"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/yaml"

	"gopherwood/deploy/check/chart"
)

// template renders a chart as helm template does: lookup finds nothing.
func template(t *testing.T, folder, release, values string) *chart.Objects {
	t.Helper()
	options := common.ReleaseOptions{Name: release, Namespace: "prod", IsInstall: true}
	text, _, err := chart.Render(folder, options, parse(t, values))
	if err != nil {
		t.Fatal(err)
	}
	o, err := chart.Decode(text)
	if err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	return o
}

func volume(t *testing.T, pod corev1.PodSpec, name string) corev1.Volume {
	t.Helper()
	i := slices.IndexFunc(pod.Volumes, func(v corev1.Volume) bool { return v.Name == name })
	if i < 0 || !slices.ContainsFunc(pod.Containers[0].VolumeMounts, func(m corev1.VolumeMount) bool {
		return m.Name == name
	}) {
		t.Fatalf("the pod does not mount %s", name)
	}
	return pod.Volumes[i]
}

func TestReleaseNames(t *testing.T) {
	for _, folder := range []string{chartFolder, arkFolder} {
		for _, release := range []string{"3fs", "123", "1e3", "true", "a.b", "3-ark", strings.Repeat("9", 53)} {
			text, _, err := chart.Render(folder, common.ReleaseOptions{Name: release, Namespace: "prod"}, nil)
			if err != nil || strings.Contains(text, "instance: "+release) && (release == "123" || release == "true") {
				t.Errorf("%s as %s: a label is no string: %v", folder, release, err)
			}
			for _, service := range template(t, folder, release, "").Services {
				if problems := validation.IsDNS1035Label(service.Name); problems != nil {
					t.Errorf("%s as %s: %s: %v", folder, release, service.Name, problems)
				}
			}
		}
	}
}

func TestNamesThatAreNoYAMLStrings(t *testing.T) {
	unquoted := regexp.MustCompile(`(?i)(name|key)s?: \[?(123|no|true|null|1000)[]},\n]`)
	for _, folder := range []string{chartFolder, arkFolder} {
		for values, want := range map[string]string{
			`nameOverride: "123"`:                                   "a-123",
			`nameOverride: "no"`:                                    "a-no",
			`fullnameOverride: "true"`:                              "true",
			`fullnameOverride: b---`:                                "b",
			`nameOverride: b---`:                                    "a-b",
			`{nameOverride: My_App, fullnameOverride: b}`:           "b",
			`{priorityClassName: "1000", fullnameOverride: "null"}`: "null",
		} {
			text, _, err := chart.Render(folder, common.ReleaseOptions{Name: "a", Namespace: "prod"}, parse(t, values))
			if bare := unquoted.FindString(text); bare != "" {
				t.Errorf("%s with %s: %s", folder, values, bare)
			}
			if err != nil {
				t.Fatal(err)
			}
			if got := template(t, folder, "a", values).StatefulSet.Name; got != want {
				t.Errorf("%s with %s: the name is %q, want %q", folder, values, got, want)
			}
		}
		options := common.ReleaseOptions{Name: "a", Namespace: "prod"}
		if _, _, err := chart.Render(folder, options, parse(t, "nameOverride: My_App")); err == nil {
			t.Errorf("%s: an invalid name is accepted", folder)
		}
	}
}

func TestNullMountValues(t *testing.T) {
	template(t, arkFolder, "a", "mount: {priorityClassName: null, namespaces: null}")
}

// A new name changes an immutable object, and the servers need a key that the existing one lacks.
func TestRenameWithoutLookup(t *testing.T) {
	for _, folder := range []string{chartFolder, arkFolder} {
		installed := template(t, folder, "a", "").NameRecord
		if installed.Annotations["argocd.argoproj.io/sync-wave"] != "-1" {
			t.Errorf("%s: Argo CD would prune before it applies the record", folder)
		}
		for values, starts := range map[string]bool{
			"{replicaCount: 5, image: {tag: next}}": true,
			"fullnameOverride: b":                   false,
			"nameOverride: b":                       false,
		} {
			o := template(t, folder, "a", values)
			source := volume(t, o.StatefulSet.Spec.Template.Spec, "name-record").ConfigMap
			_, found := installed.Data[source.Items[0].Key]
			if source.Name != installed.Name || o.NameRecord.Name != installed.Name || found != starts ||
				reflect.DeepEqual(o.NameRecord.Data, installed.Data) != starts {
				t.Errorf("%s with %s: the record is %v, and the servers need %v", folder, values, o.NameRecord, source)
			}
		}
	}
}

func TestCABundle(t *testing.T) {
	ark := template(t, arkFolder, "ark", `
tls: {enabled: true, serverSecret: s, clientSecret: s, monitoringSecret: m, caConfigMap: bundle}
metrics: {serviceMonitor: {enabled: true}}`)
	const part = "{enabled: true, existingSecret: s, caConfigMap: bundle}"
	ensemble := template(t, chartFolder, "a", "tls: {client: "+part+", quorum: "+part+"}").StatefulSet
	for _, v := range []corev1.Volume{
		volume(t, ark.StatefulSet.Spec.Template.Spec, "tls-server"),
		volume(t, ark.DaemonSet.Spec.Template.Spec, "tls-client"),
		volume(t, ark.Hooks["pre-upgrade"].Spec.Template.Spec, "tls-client"),
		volume(t, ensemble.Spec.Template.Spec, "tls-client"),
		volume(t, ensemble.Spec.Template.Spec, "tls-quorum"),
	} {
		secret, bundle := v.Projected.Sources[0].Secret, v.Projected.Sources[1].ConfigMap
		got := secret.Name
		for _, item := range slices.Concat(secret.Items, bundle.Items) {
			got += " " + item.Key + "=" + item.Path
		}
		if got != "s tls.crt=tls.crt tls.key=tls.key ca.crt=ca.crt" ||
			bundle.Name != "bundle" || len(bundle.Items) != 1 {
			t.Errorf("%s has %s, and the bundle %v", v.Name, got, bundle)
		}
	}
	monitor := fmt.Sprint(ark.Others["ServiceMonitor"])
	if !strings.Contains(monitor, "ca:map[configMap:map[key:ca.crt name:bundle]]") {
		t.Errorf("Prometheus does not trust the bundle: %s", monitor)
	}
}

func TestArkMountOutlivesItsPods(t *testing.T) {
	o := mustRenderArk(t, "")
	class := o.DaemonSet.Spec.Template.Spec.PriorityClassName
	if class != "system-node-critical" || !strings.Contains(fmt.Sprint(o.Others["ResourceQuota"]), class) {
		t.Errorf("the class is %q, and the quota %v", class, o.Others["ResourceQuota"])
	}
}

// Helm 4 and Flux wait until every mount has the DaemonSet's template, so new servers must not change it.
func TestArkUpgradeKeepsTheMounts(t *testing.T) {
	const critical, classless = "system-node-critical", `mount: {priorityClassName: ""}`
	for _, c := range []struct {
		installed, values string
		ready             int32
		image, class      string
	}{
		{"", "image: {tag: new}", 1, "gopherwood:old", critical},
		{classless, "image: {tag: new}", 1, "gopherwood:old", ""},
		{classless, "{image: {tag: new}, mount: {imageTag: new}}", 1, "gopherwood:new", critical},
		{"", "{image: {tag: new}, mount: {updateStrategy: RollingUpdate}}", 1, "gopherwood:new", critical},
		{"", "image: {tag: new, repository: other}", 1, "other:new", critical},
		{"", "image: {tag: new}", 0, "gopherwood:new", critical},
	} {
		live := mustRenderArk(t, "image: {tag: old}\n"+c.installed).DaemonSet
		live.Status.NumberReady = c.ready
		text, _ := yaml.Marshal(live)
		got := mustRenderArk(t, c.values, parse(t, string(text))).DaemonSet.Spec.Template
		if got.Spec.Containers[0].Image != c.image || got.Spec.PriorityClassName != c.class ||
			reflect.DeepEqual(got, live.Spec.Template) != (c.image == "gopherwood:old") {
			t.Errorf("%+v: the mounts get %+v", c, got)
		}
	}
}

// The hook's script runs with the ConfigMap of the previous revision, and with echo in place of the program.
func TestArkUpgradeCheckWithoutLookup(t *testing.T) {
	bin := t.TempDir()
	err := os.WriteFile(filepath.Join(bin, "gopherwood"), []byte("#!/bin/sh\necho \"$@\"\n"), 0o755)
	if err != nil {
		t.Fatal(err)
	}
	applied := template(t, arkFolder, "ark", "replicaCount: 4").ConfigMaps[0]
	for _, c := range []struct {
		values                     string
		first, checks, mayBeAbsent bool
	}{
		{values: "replicaCount: 5"},
		{values: "{replicaCount: 4, mount: {memory: 1GiB}}"},
		{values: "{replicaCount: 4, image: {tag: next}, updateStrategy: OnDelete}"},
		{values: "{replicaCount: 5, image: {tag: next}}", checks: true, mayBeAbsent: true},
		{values: "replicaCount: 3", checks: true},
		{values: "{replicaCount: 3, updateStrategy: OnDelete}", checks: true},
		{values: "replicaCount: 4", first: true, checks: true, mayBeAbsent: true},
	} {
		check := template(t, arkFolder, "ark", c.values).Hooks["pre-upgrade"].Spec.Template.Spec.Containers[1]
		if source := check.EnvFrom[0].ConfigMapRef; source.Name != applied.Name || !*source.Optional {
			t.Fatalf("the job reads %v", source)
		}
		cmd := exec.Command(check.Command[0], slices.Concat(check.Command[1:], check.Args)...)
		cmd.Env = []string{"PATH=" + bin + ":" + os.Getenv("PATH")}
		for key, value := range applied.Data {
			if !c.first {
				cmd.Env = append(cmd.Env, key+"="+value)
			}
		}
		out, err := cmd.CombinedOutput()
		if err != nil || strings.HasPrefix(string(out), "cluster check-restart --keep=1,2,3") != c.checks ||
			strings.Contains(string(out), "--allow-absent") != c.mayBeAbsent {
			t.Errorf("%+v: %v: %s", c, err, out)
		}
	}
}

// The policy compares volumes by their names, and reads an annotation.
func TestArkPolicyForUpdates(t *testing.T) {
	o := template(t, arkFolder, "ark", arkTLS+"updateStrategy: OnDelete\nmount: {readOnly: true}")
	volume(t, o.StatefulSet.Spec.Template.Spec, "tls-server")
	volume(t, o.DaemonSet.Spec.Template.Spec, "volumes")
	const key = "gopherwood/servers-update"
	if o.StatefulSet.Annotations[key] != "OnDelete" || o.DaemonSet.Annotations[key] != "OnDelete" {
		t.Errorf("the annotations are %v and %v", o.StatefulSet.Annotations, o.DaemonSet.Annotations)
	}
	policy := fmt.Sprint(o.Others["ValidatingAdmissionPolicy"])
	for _, part := range []string{key, "'tls-'", "'volumes'", "resourceNames:[ark]", "resourceNames:[ark-mount]"} {
		if !strings.Contains(policy, part) {
			t.Errorf("no %s in %s", part, policy)
		}
	}
}
