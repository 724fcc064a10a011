package chart

import (
	"os"
	"slices"
	"strings"

	"helm.sh/helm/v4/pkg/chart/common"
)

const header = `# A three-server Gopherwood ensemble: kubectl apply -f gopherwood.yaml
# Generated from the Helm chart by "make deploy". See docs/install/kubernetes.md.
`

// WritePlain renders the chart with its own values, without what only Helm has a use for, into a file.
func WritePlain(folder, file string) error {
	manifests, _, err := Render(folder, common.ReleaseOptions{Name: "gopherwood"}, map[string]any{"upgradeCheck": map[string]any{"enabled": false}})
	if err != nil {
		return err
	}
	documents := strings.Split(strings.TrimPrefix(manifests, "---\n"), "---\n")
	documents = slices.DeleteFunc(documents, func(d string) bool { return strings.Contains(d, "helm.sh/hook:") })
	var b strings.Builder
	b.WriteString(header)
	for line := range strings.Lines(strings.Join(documents, "---\n")) {
		if s := strings.TrimSpace(line); !strings.HasPrefix(s, "helm.sh/chart:") && !strings.HasPrefix(s, "app.kubernetes.io/managed-by:") {
			b.WriteString(line)
		}
	}
	return os.WriteFile(file, []byte(b.String()), 0o644)
}
