package gopherwood

import (
	"os/exec"
	"strings"
	"testing"
)

// TestLibrariesLinkNoDatabase: only servers need the database engine, which would multiply a program's dependencies.
func TestLibrariesLinkNoDatabase(t *testing.T) {
	for packages, want := range map[string]bool{"./ark ./client/... ./replica ./zk": false, "./internal/ark/common/database": true} {
		out, err := exec.CommandContext(t.Context(), "go", append([]string{"list", "-deps"}, strings.Fields(packages)...)...).CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		if got := strings.Contains(string(out), "github.com/cockroachdb/pebble"); got != want {
			t.Errorf("%s link Pebble: %v, want %v", packages, got, want)
		}
	}
}
