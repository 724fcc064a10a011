// Package chart renders a Helm chart with Helm's own library, and reads what comes out as Kubernetes would: an unknown
// field is an error.
package chart

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/engine"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/yaml"
	sigs "sigs.k8s.io/yaml"
)

// Render returns the manifests that the chart in a folder makes of values, in one text, and its notes.
func Render(folder string, release common.ReleaseOptions, values map[string]any) (manifests, notes string, err error) {
	return RenderOver(folder, release, values)
}

// RenderOver is Render in a cluster where the templates' lookup finds the live objects, by kind and name.
func RenderOver(folder string, release common.ReleaseOptions, values map[string]any, live ...map[string]any) (manifests, notes string, err error) {
	lookup := func(_, kind, _, name string) map[string]any {
		if name == "" {
			return map[string]any{"items": slices.DeleteFunc(slices.Clone(live), func(o map[string]any) bool { return o["kind"] != kind })}
		}
		for _, object := range live {
			if metadata, _ := object["metadata"].(map[string]any); object["kind"] == kind && metadata["name"] == name {
				return object
			}
		}
		return map[string]any{}
	}
	loaded, err := loader.LoadDir(folder)
	if err != nil {
		return "", "", err
	}
	capabilities := common.DefaultCapabilities.Copy() // in a test, Helm assumes a version that the charts do not support
	capabilities.KubeVersion = common.KubeVersion{Version: "v1.30.0", Major: "1", Minor: "30"}
	all, err := util.ToRenderValues(loaded, values, release, capabilities)
	if err != nil {
		return "", "", err
	}
	files, err := engine.Engine{Strict: true, CustomTemplateFuncs: map[string]any{"lookup": lookup}}.RenderWithContext(context.Background(), loaded, all)
	if err != nil {
		return "", "", err
	}
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(files)) {
		text := strings.TrimSpace(files[name])
		switch {
		case path.Base(name) == "NOTES.txt":
			notes = text
		case path.Ext(name) == ".yaml" && text != "":
			fmt.Fprintf(&b, "---\n%s\n", strings.TrimPrefix(text, "---\n"))
		}
	}
	return b.String(), notes, nil
}

// Objects are the manifests of one release, by what they are.
type Objects struct {
	StatefulSet *appsv1.StatefulSet
	DaemonSet   *appsv1.DaemonSet
	Volumes     []*corev1.PersistentVolume
	Claims      []*corev1.PersistentVolumeClaim
	Hooks       map[string]*batchv1.Job // by event, such as pre-upgrade
	Budget      *policyv1.PodDisruptionBudget
	Policy      *networkingv1.NetworkPolicy
	Services    []*corev1.Service
	ConfigMaps  []*corev1.ConfigMap // the mutable ones
	NameRecord  *corev1.ConfigMap   // the immutable one
	// Others are the objects that are not read strictly, by their kind. Of several, it has the last.
	Others map[string]map[string]any
}

// Decode reads manifests strictly.
func Decode(manifests string) (*Objects, error) {
	o := &Objects{Hooks: map[string]*batchv1.Job{}, Others: map[string]map[string]any{}}
	documents := yaml.NewYAMLReader(bufio.NewReader(strings.NewReader(manifests)))
	for {
		text, err := documents.Read()
		if errors.Is(err, io.EOF) {
			return o, nil
		}
		if err != nil {
			return nil, err
		}
		if len(bytes.TrimSpace(text)) == 0 {
			continue
		}
		var kind metav1.TypeMeta
		if err := sigs.Unmarshal(text, &kind); err != nil {
			return nil, err
		}
		if err := o.add(kind.APIVersion+" "+kind.Kind, text); err != nil {
			return nil, fmt.Errorf("%s: %w", kind.Kind, err)
		}
	}
}

func (o *Objects) add(kind string, text []byte) error {
	switch kind {
	case "apps/v1 StatefulSet":
		o.StatefulSet = new(appsv1.StatefulSet)
		return sigs.UnmarshalStrict(text, o.StatefulSet)
	case "apps/v1 DaemonSet":
		o.DaemonSet = new(appsv1.DaemonSet)
		return sigs.UnmarshalStrict(text, o.DaemonSet)
	case "v1 PersistentVolume":
		o.Volumes = append(o.Volumes, new(corev1.PersistentVolume))
		return sigs.UnmarshalStrict(text, o.Volumes[len(o.Volumes)-1])
	case "v1 PersistentVolumeClaim":
		o.Claims = append(o.Claims, new(corev1.PersistentVolumeClaim))
		return sigs.UnmarshalStrict(text, o.Claims[len(o.Claims)-1])
	case "batch/v1 Job":
		job := new(batchv1.Job)
		err := sigs.UnmarshalStrict(text, job)
		o.Hooks[job.Annotations["helm.sh/hook"]] = job
		return err
	case "policy/v1 PodDisruptionBudget":
		o.Budget = new(policyv1.PodDisruptionBudget)
		return sigs.UnmarshalStrict(text, o.Budget)
	case "networking.k8s.io/v1 NetworkPolicy":
		o.Policy = new(networkingv1.NetworkPolicy)
		return sigs.UnmarshalStrict(text, o.Policy)
	case "v1 Service":
		o.Services = append(o.Services, new(corev1.Service))
		return sigs.UnmarshalStrict(text, o.Services[len(o.Services)-1])
	case "v1 ConfigMap":
		configMap := new(corev1.ConfigMap)
		err := sigs.UnmarshalStrict(text, configMap)
		if configMap.Immutable != nil && *configMap.Immutable {
			o.NameRecord = configMap
		} else {
			o.ConfigMaps = append(o.ConfigMaps, configMap)
		}
		return err
	case "monitoring.coreos.com/v1 ServiceMonitor", "monitoring.coreos.com/v1 PrometheusRule", "v1 ServiceAccount",
		"rbac.authorization.k8s.io/v1 ClusterRole", "rbac.authorization.k8s.io/v1 ClusterRoleBinding",
		"v1 ResourceQuota", "admissionregistration.k8s.io/v1 ValidatingAdmissionPolicy",
		"admissionregistration.k8s.io/v1 ValidatingAdmissionPolicyBinding":
		fields := map[string]any{}
		o.Others[strings.Fields(kind)[1]] = fields
		return sigs.UnmarshalStrict(text, &fields)
	}
	return fmt.Errorf("%q is not expected of this chart", kind)
}
