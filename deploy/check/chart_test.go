package check

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/v2/lint"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/yaml"

	"gopherwood/deploy/check/chart"
)

const chartFolder = "../chart/gopherwood"

// render renders the chart with values in YAML.
func render(t *testing.T, values string) (*chart.Objects, string, error) {
	t.Helper()
	var set map[string]any
	if err := yaml.UnmarshalStrict([]byte(values), &set); err != nil {
		t.Fatal(err)
	}
	text, notes, err := chart.Render(chartFolder, common.ReleaseOptions{Name: "gopherwood", Namespace: "prod", IsUpgrade: true}, set)
	if err != nil {
		return nil, "", err
	}
	objects, err := chart.Decode(text)
	if err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	return objects, notes, nil
}

func TestLint(t *testing.T) {
	for _, m := range lint.RunAll(chartFolder, nil, "prod").Messages {
		if !strings.Contains(m.Err.Error(), "icon is recommended") {
			t.Error(m)
		}
	}
}

// Values that people set, and what has to come of each.
func TestValues(t *testing.T) {
	for name, c := range map[string]struct {
		values string
		want   func(o *chart.Objects, notes string) bool
	}{
		"none": {"", func(o *chart.Objects, _ string) bool {
			return *o.StatefulSet.Spec.Replicas == 3 && o.Budget != nil && o.Policy != nil && len(o.Services) == 2 && len(o.Others) == 0
		}},
		"even": {"replicaCount: 4", func(_ *chart.Objects, notes string) bool { return strings.Contains(notes, "4 servers") }},
		"names": {"fullnameOverride: zookeeper", func(o *chart.Objects, _ string) bool {
			return o.StatefulSet.Name == "zookeeper" && strings.Contains(args(o), "2=zookeeper-2.zookeeper-headless.$(POD_NAMESPACE).svc:2888")
		}},
		"tls": {"tls: {client: {enabled: true, existingSecret: a, auth: need}, quorum: {enabled: true, existingSecret: b}}",
			func(o *chart.Objects, _ string) bool {
				return strings.Contains(args(o), "--tls-ca=") && strings.Contains(args(o), "--peer-tls-ca=") && len(o.StatefulSet.Spec.Template.Spec.Volumes) == 4
			}},
		"no disk": {"persistence: {enabled: false}", func(o *chart.Objects, _ string) bool {
			return len(o.StatefulSet.Spec.VolumeClaimTemplates) == 0 && len(o.StatefulSet.Spec.Template.Spec.Volumes) == 3
		}},
		"disk": {"persistence: {size: 20Gi, storageClass: fast, annotations: {a: b}}", func(o *chart.Objects, _ string) bool {
			claim := o.StatefulSet.Spec.VolumeClaimTemplates[0]
			return claim.Spec.Resources.Requests.Storage().String() == "20Gi" && *claim.Spec.StorageClassName == "fast"
		}},
		"log disk": {"persistence: {storageClass: slow, log: {enabled: true, size: 2Gi, storageClass: fast}}", func(o *chart.Objects, _ string) bool {
			data, log := o.StatefulSet.Spec.VolumeClaimTemplates[0], o.StatefulSet.Spec.VolumeClaimTemplates[1]
			return *data.Spec.StorageClassName == "slow" && log.Name == "datalog" && *log.Spec.StorageClassName == "fast" && log.Spec.Resources.Requests.Storage().String() == "2Gi"
		}},
		"placement": {"podAntiAffinityPreset: hard\nnodeSelector: {disk: ssd}\ntolerations: [{key: a, operator: Exists}]\npriorityClassName: high\n" +
			"topologySpreadConstraints: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule}]",
			func(o *chart.Objects, _ string) bool {
				pod := o.StatefulSet.Spec.Template.Spec
				return len(pod.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution) == 1 && len(pod.Tolerations) == 1 && pod.NodeSelector["disk"] == "ssd"
			}},
		"nowhere in particular": {"podAntiAffinityPreset: none", func(o *chart.Objects, _ string) bool { return o.StatefulSet.Spec.Template.Spec.Affinity == nil }},
		"settings": {"config: {jute.maxbuffer: 4194304, reconfigEnabled: true}\nextraFlags: [--log-format=json]\nextraEnvVars: [{name: GOGC, value: \"50\"}]",
			func(o *chart.Objects, _ string) bool {
				file := o.StatefulSet.Spec.Template.Annotations["gopherwood/zoo.cfg"]
				return strings.Contains(file, "\njute.maxbuffer=4194304\n") && strings.Contains(file, "\ntickTime=2000") && strings.HasSuffix(args(o), " --log-format=json")
			}},
		"fractions": {"config: {connection_throttle_drop_increase: 0.33, largeRequestMaxBytes: 2000000000}", func(o *chart.Objects, _ string) bool {
			file := o.StatefulSet.Spec.Template.Annotations["gopherwood/zoo.cfg"]
			return strings.Contains(file, "_increase=0.33\n") && strings.Contains(file, "Bytes=2000000000\n")
		}},
		"an admin port that the probes reach": {"config: {admin.serverAddress: 0.0.0.0, admin.forceHttps: false}\nextraFlags: [--admin-tls-cert=a, --admin-tls-also-plain]",
			func(o *chart.Objects, _ string) bool { return strings.Contains(args(o), "--admin-tls-cert=a") }},
		"a temporary directory": {"", func(o *chart.Objects, _ string) bool {
			return slices.ContainsFunc(o.StatefulSet.Spec.Template.Spec.Containers[0].VolumeMounts, func(m corev1.VolumeMount) bool { return m.MountPath == "/tmp" && !m.ReadOnly })
		}},
		"nothing that blocks a drain": {"", func(o *chart.Objects, _ string) bool {
			return !slices.ContainsFunc(o.StatefulSet.Spec.Template.Spec.Volumes, func(v corev1.Volume) bool { return v.EmptyDir != nil })
		}},
		"a users file": {"extraVolumes: [{name: users, secret: {secretName: users}}]\nextraVolumeMounts: [{name: users, mountPath: /etc/gopherwood-users}]",
			func(o *chart.Objects, _ string) bool {
				has := func(pod corev1.PodSpec) bool {
					mounts := pod.Containers[len(pod.Containers)-1].VolumeMounts
					return pod.Volumes[1].Secret.SecretName == "users" && mounts[len(mounts)-1].MountPath == "/etc/gopherwood-users"
				}
				return has(o.StatefulSet.Spec.Template.Spec) && has(o.Hooks["pre-upgrade"].Spec.Template.Spec)
			}},
		"another scrape port": {"podAnnotations: {prometheus.io/port: '7000'}", func(o *chart.Objects, _ string) bool {
			return o.StatefulSet.Spec.Template.Annotations["prometheus.io/port"] == "7000"
		}},
		"text stays text": {`config: {ensembleName: 'a: "b" #c \d {{e}}'}`, func(o *chart.Objects, _ string) bool {
			file := o.StatefulSet.Spec.Template.Annotations["gopherwood/zoo.cfg"]
			return strings.Contains(file, `=a: "b" #c \d {{e}}`+"\n") && file == o.Hooks["pre-upgrade"].Spec.Template.Annotations["gopherwood/zoo.cfg"]
		}},
		"closed": {"networkPolicy: {clients: [{namespaceSelector: {}}], monitors: [{podSelector: {matchLabels: {app: prometheus}}}]}",
			func(o *chart.Objects, _ string) bool { return len(o.Policy.Spec.Ingress[2].From) == 1 }},
		"inside another chart": {"global: {a: b}\nenabled: true", func(o *chart.Objects, _ string) bool { return o.StatefulSet != nil }},
	} {
		t.Run(name, func(t *testing.T) {
			o, notes, err := render(t, c.values)
			if err != nil {
				t.Fatal(err)
			}
			if !c.want(o, notes) {
				t.Errorf("not what %q asks for:\n%+v\n%s", c.values, o.StatefulSet, notes)
			}
		})
	}
}

func args(o *chart.Objects) string {
	return strings.Join(o.StatefulSet.Spec.Template.Spec.Containers[0].Args, " ")
}

// At each stage of a move, the claim, the mounts, dataLogDir and the init container agree.
func TestLogVolume(t *testing.T) {
	for _, tt := range []struct {
		log                string
		claimed, isLogDisk bool
		movesTo            string
	}{
		{"{}", false, false, ""},
		{"null", false, false, ""}, // as with --reuse-values from an older chart
		{"{enabled: true}", true, true, ""},
		{"{enabled: true, move: to-log-volume}", true, true, "/datalog"},
		{"{enabled: true, move: to-data-volume}", true, false, "/data"},
	} {
		t.Run(tt.log, func(t *testing.T) {
			o, _, err := render(t, "persistence: {log: "+tt.log+"}")
			if err != nil {
				t.Fatal(err)
			}
			mounts := func(c corev1.Container, name string) bool {
				return slices.ContainsFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool { return m.Name == name && m.MountPath == "/"+name })
			}
			claims, pod := o.StatefulSet.Spec.VolumeClaimTemplates, o.StatefulSet.Spec.Template
			if (len(claims) == 2) != tt.claimed || mounts(pod.Spec.Containers[0], "datalog") != tt.claimed {
				t.Errorf("want a log volume: %v; got %+v and %+v", tt.claimed, claims, pod.Spec.Containers[0].VolumeMounts)
			}
			if file := pod.Annotations["gopherwood/zoo.cfg"]; strings.Contains(file, "\ndataLogDir=/datalog\n") != tt.isLogDisk {
				t.Errorf("want dataLogDir: %v; got\n%s", tt.isLogDisk, file)
			}
			if (len(pod.Spec.InitContainers) == 1) != (tt.movesTo != "") {
				t.Fatalf("want a move to %q; got %+v", tt.movesTo, pod.Spec.InitContainers)
			}
			for _, c := range pod.Spec.InitContainers {
				if !strings.Contains(strings.Join(c.Command, " "), "move-log --data-dir /data --to "+tt.movesTo+";") || !mounts(c, "data") || !mounts(c, "datalog") {
					t.Errorf("want a move to %s with both volumes; got %+v", tt.movesTo, c)
				}
			}
		})
	}
}

func TestWrongLogVolume(t *testing.T) {
	const enabled = "persistence: {log: {enabled: true}}\n"
	for _, tt := range []struct{ values, want string }{
		{"config: {dataLogDir: /x}", "config.dataLogDir is the chart's own to set; use persistence.log.enabled"},
		{"persistence: {enabled: false, log: {enabled: true}}", "persistence.log.enabled needs persistence.enabled"},
		{"persistence: {log: {move: to-log-volume}}", "set persistence.log.enabled=true"},
		{"persistence: {log: {move: to-data-volume}}", "set persistence.log.enabled=true"},
		{"persistence: {log: {storageClass: fast}}", "set persistence.log.enabled=true"},
		{"persistence: {log: {enabled: true, move: back}}", "/persistence/log/move"},
		{"persistence: {log: {enabled: true, size: 20}}", "/persistence/log/size"},
		{"persistence: {log: {enable: true}}", "'enable' not allowed"},
		{enabled + "extraVolumes: [{name: datalog, emptyDir: {}}]", "the name datalog in extraVolumes is taken"},
		{enabled + "extraVolumes: [{name: a, emptyDir: {}}]\nextraVolumeMounts: [{name: a, mountPath: /datalog/a}]", "in one of the chart's volumes"},
	} {
		if _, _, err := render(t, tt.values); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: %v; want it to say %q", tt.values, err, tt.want)
		}
	}
}

// Wrong values are refused, and the sentence names them.
func TestWrongValues(t *testing.T) {
	for values, want := range map[string]string{
		"replicas: 3":                            "'replicas' not allowed",
		"replicaCount: three":                    "/replicaCount",
		"replicaCount: 0":                        "/replicaCount",
		"persistence: {size: ten}":               "/persistence/size",
		"podAntiAffinityPreset: strong":          "'soft', 'hard', 'none'",
		"tls: {client: {enabled: true}}":         "tls.client.enabled needs tls.client.existingSecret",
		"config: {dataDir: /x}":                  "config.dataDir is the chart's own to set",
		"config: {clientPortAddress: 127.0.0.1}": "would keep clients from the pods",
		"tls: {client: {enabled: true, existingSecret: a, port: 2181}}": "one of the chart's other ports",
		"config: {server.1: a}":                                           "config.server.1 is the chart's own to set",
		"config: {admin.serverAddress: localhost}":                        "config.admin.serverAddress would keep the probes from the admin port",
		"config: {admin.forceHttps: true}":                                "config.admin.forceHttps would keep the probes",
		"extraFlags: [--admin-port=0]":                                    "--admin-port in extraFlags would keep the probes",
		"extraFlags: [--admin-address=127.0.0.1]":                         "--admin-address in extraFlags would keep the probes",
		"extraFlags: [--admin-tls-cert=a]":                                "--admin-tls-cert in extraFlags would keep the probes",
		"resources: {limits: {memory: 512m}}":                             "/resources/limits/memory",
		"resources: {limit: {memory: 2Gi}}":                               "'limit' not allowed",
		"fullnameOverride: Zoo_K":                                         "/fullnameOverride",
		"networkPolicy: {clients: [{podSelector: {matchLabel: {a: b}}}]}": "matchLabel",
		"persistence: {size: 20}":                                         "/persistence/size",
		"persistence: {size: '20'}":                                       "/persistence/size",
		"persistence: {size: 20m}":                                        "/persistence/size",
		"tls: {client: {existingSecret: a}}":                              "set tls.client.enabled=true",
		"tls: {client: {auth: need}}":                                     "set tls.client.enabled=true",
		"tls: {quorum: {existingSecret: a}}":                              "set tls.quorum.enabled=true",
		"podLabels: {app.kubernetes.io/name: zk}":                         "podLabels.app.kubernetes.io/name identifies the pods",
		"podLabels: {apps.kubernetes.io/pod-index: '1'}":                  "identifies the pods",
		`config: {tickTime: "1\ndataDir=/x"}`:                             "/config/tickTime",
		"extraFlags: [--client-port=2182]":                                "would keep the pods from serving clients",
		"extraEnvVars: [{name: POD_INDEX, value: '1'}]":                   "is the server ID",
		"extraVolumes: [{name: data, emptyDir: {}}]":                      "the name data in extraVolumes is taken",
		"extraVolumeMounts: [{name: a, mountPath: /a}]":                   "add it to extraVolumes",
		"{extraVolumes: [{name: a, emptyDir: {}}], extraVolumeMounts: [{name: a, mountPath: /data/}]}": "in one of the chart's volumes",
		"extraFlags: [log-level debug]":          "/extraFlags/0",
		"metrics: {serviceMonitor: {enable: 1}}": "'enable' not allowed",
	} {
		if _, _, err := render(t, values); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want it to say %q", values, err, want)
		}
	}
}

// Each object finds the others: services and the rest select the pods, and name ports that these have.
func TestReferences(t *testing.T) {
	o, _, err := render(t, "tls: {client: {enabled: true, existingSecret: a}}\nmetrics: {serviceMonitor: {enabled: true}}")
	if err != nil {
		t.Fatal(err)
	}
	template := o.StatefulSet.Spec.Template
	ports := map[string]bool{}
	for _, p := range template.Spec.Containers[0].Ports {
		ports[p.Name] = true
	}
	selectors := []map[string]string{o.StatefulSet.Spec.Selector.MatchLabels, o.Budget.Spec.Selector.MatchLabels, o.Policy.Spec.PodSelector.MatchLabels}
	var used []intstr.IntOrString
	for _, s := range o.Services {
		selectors = append(selectors, s.Spec.Selector)
		for _, p := range s.Spec.Ports {
			used = append(used, p.TargetPort)
		}
	}
	for _, rule := range o.Policy.Spec.Ingress {
		for _, p := range rule.Ports {
			used = append(used, *p.Port)
		}
	}
	for _, s := range selectors {
		if len(s) == 0 || !labels.SelectorFromSet(s).Matches(labels.Set(template.Labels)) {
			t.Errorf("%v does not select the pods, which have %v", s, template.Labels)
		}
	}
	for _, p := range used {
		if !ports[p.StrVal] {
			t.Errorf("the pods have no port %s", p.String())
		}
	}
	var monitor struct {
		Spec struct {
			Selector  metav1.LabelSelector
			Endpoints []struct{ Port string }
		}
	}
	text, err := yaml.Marshal(o.Others["ServiceMonitor"])
	if err == nil {
		err = yaml.Unmarshal(text, &monitor)
	}
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	for _, s := range o.Services {
		if !labels.SelectorFromSet(monitor.Spec.Selector.MatchLabels).Matches(labels.Set(s.Labels)) {
			continue
		}
		for _, p := range s.Spec.Ports {
			if p.Name == monitor.Spec.Endpoints[0].Port {
				found++
			}
		}
	}
	if found != 1 {
		t.Errorf("the ServiceMonitor finds the metrics at %d services, want one", found)
	}
}

// The plain manifests are the chart's.
func TestManifestsAreCurrent(t *testing.T) {
	made := filepath.Join(t.TempDir(), "made.yaml")
	if err := chart.WritePlain(chartFolder, made); err != nil {
		t.Fatal(err)
	}
	want, err := os.ReadFile(made)
	if err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile("../kubernetes/gopherwood.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != string(want) {
		t.Error("deploy/kubernetes/gopherwood.yaml is not what the chart makes; run: make deploy")
	}
	if o, err := chart.Decode(string(got)); err != nil || o.StatefulSet == nil {
		t.Errorf("it can't be read: %v", err)
	}
}

// The chart installs the version that it lies beside.
func TestVersion(t *testing.T) {
	text, err := os.ReadFile("../../VERSION")
	if err != nil {
		t.Fatal(err)
	}
	o, _, err := render(t, "")
	if err != nil {
		t.Fatal(err)
	}
	if want := "gopherwood:" + strings.TrimSpace(string(text)); o.StatefulSet.Spec.Template.Spec.Containers[0].Image != want {
		t.Errorf("the chart's version and appVersion have to be %s, as VERSION says", want)
	}
}

// Flux appends a revision to the chart's version.
func TestVersionWithRevision(t *testing.T) {
	folder := t.TempDir()
	if err := os.CopyFS(folder, os.DirFS(chartFolder)); err != nil {
		t.Fatal(err)
	}
	version := "1.0.0+" + strings.Repeat("a.", 40) + "1"
	about := "apiVersion: v2\nname: gopherwood\nversion: " + version + "\nappVersion: " + version
	if err := os.WriteFile(filepath.Join(folder, "Chart.yaml"), []byte(about), 0o644); err != nil {
		t.Fatal(err)
	}
	text, _, err := chart.Render(folder, common.ReleaseOptions{Name: "gopherwood", Namespace: "prod"}, nil)
	found := regexp.MustCompile(`(?:helm.sh/chart|kubernetes.io/version): "?([^"\n]*)`).FindAllStringSubmatch(text, -1)
	if err != nil || len(found) == 0 {
		t.Fatalf("%d labels: %v", len(found), err)
	}
	for _, label := range found {
		if problems := content.IsLabelValue(label[1]); len(problems) > 0 {
			t.Errorf("%s: %v", label[1], problems)
		}
	}
}
