package serve

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/platform/cliutil"
)

// A dry run refuses what a start refuses, and leaves nothing behind.
func TestDryRun(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "missing")
	for _, c := range []struct{ file, flags, want string }{
		{"tickTime=1999", "", ""},
		{"tickTime=2s", "", "tickTime"},
		{"sessionRequireClientSASLAuth=true", "", "sessionRequireClientSASLAuth"},
		{"", "--log-levl=debug", "unknown flag"},
		{"", "--sasl-users=" + missing, missing},
		{"", "--secure-client-port=2281 --tls-cert=" + missing, missing},
		{"", "--names=/services --dns-port=5353 --dns-zone=a/b", "--dns-zone"},
	} {
		var out strings.Builder
		cmd := NewCommand()
		cmd.SetOut(&out)
		cmd.SilenceErrors, cmd.SilenceUsage = true, true
		cmd.SetArgs(append(strings.Fields(c.flags), "--dry-run", "--data-dir", missing, "--config", clitest.ZooCfg(t, c.file, "1")))
		switch err := cmd.Execute(); {
		case c.want == "" && (err != nil || !strings.Contains(out.String(), "is valid")):
			t.Errorf("%+v: %v, %q", c, err, &out)
		case c.want != "" && (cliutil.ExitCode(err) != cliutil.ExitUsage || !strings.Contains(err.Error(), c.want)):
			t.Errorf("%+v: %v", c, err)
		}
	}
	if _, err := os.Stat(missing); err == nil {
		t.Error("the data directory was created")
	}
}
