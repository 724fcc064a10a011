package gopherwood

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// oldLevels says, for each service, how code refers to a feature level below that of the last release, and which files
// may do so: those that read stored data, and those that wait for the level to rise.
var oldLevels = []struct {
	dirs    []string
	pattern string
	files   []string
}{
	{ // Ark's old levels, by name or by number
		[]string{"ark", "internal/ark"},
		`\b[lL]evel(Initial|Integrity|Elastic|POSIX|Buffered|Batched|Database|SmallFiles|Sharing|Recovery)\b|` +
			`[lL]evel(\(\))? ?([<>]=?|[!=]=|:) ?\d\b`,
		[]string{"internal/ark/metadata/state/oldlog.go", "internal/ark/metadata/state/convert.go"},
	},
	{ // comparisons with the level of 0.5.0
		[]string{"ark", "internal/ark"},
		`[<>]=? (int\()?(topology\.)?MinLevel\b`,
		[]string{
			"internal/ark/metadata/state/oldlog.go", "internal/ark/metadata/leader/upgrade.go",
			"internal/ark/metadata/masters/admission.go",
			"internal/ark/storage/reconcile.go", "internal/ark/client/usable.go", "internal/ark/admin/findings.go",
		},
	},
	{ // the tree's old levels, by name or by number
		[]string{"internal", "history", "cmd"},
		`\blevel(Pieces|Follow|Sequence|Rollback|Revive|Keeper|Clock)\b|\b(t|v|tree)\.(level|Level\(\)) [<>]=? (\d|BaseLevel|tree\.)`,
		[]string{"internal/coord/state/tree/oldlog.go"},
	},
}

// TestOldLevelsStayInTheirFiles keeps the main paths free of branches for old releases.
func TestOldLevelsStayInTheirFiles(t *testing.T) {
	for _, rule := range oldLevels {
		pattern := regexp.MustCompile(rule.pattern)
		check := func(name string, _ fs.DirEntry, err error) error {
			isCode := strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go")
			if err != nil || !isCode || slices.Contains(rule.files, filepath.ToSlash(name)) {
				return err
			}
			text, err := os.ReadFile(name)
			if found := pattern.Find(text); found != nil {
				t.Errorf("%s has %q, which belongs in one of %v", name, found, rule.files)
			}
			return err
		}
		for _, dir := range rule.dirs {
			if err := filepath.WalkDir(dir, check); err != nil {
				t.Error(err)
			}
		}
	}
}
