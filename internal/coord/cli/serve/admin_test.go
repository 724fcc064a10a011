package serve

import (
	"log/slog"
	"strings"
	"testing"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/platform/cliutil"
)

// TestAdminTLSMistakes: one sentence that says what to do.
func TestAdminTLSMistakes(t *testing.T) {
	for _, tc := range []struct {
		args []string
		file string
		want string
	}{
		{[]string{"--admin-tls-ca", "ca.crt"}, "", "require --admin-tls-cert"},
		{[]string{"--admin-tls-also-plain"}, "", "require --admin-tls-cert"},
		{nil, "admin.needClientAuth=true", "admin.needClientAuth=true requires TLS on the admin port; also set admin.forceHttps=true"},
		{nil, "admin.forceHttps=true", "ssl.quorum.keyStore.location is missing"},
		{nil, "admin.forceHttps=true\nadmin.needClientAuth=true\nssl.quorum.keyStore.location=/k", "ssl.quorum.trustStore.location is missing; it specifies the CAs that must have signed the other side's certificate (or set admin.needClientAuth to none)"},
	} {
		args := tc.args
		if tc.file != "" {
			args = append(args, "--config", clitest.ZooCfg(t, tc.file, ""))
		}
		s, err := resolveArgs(t, args...)
		if err == nil {
			_, err = s.adminMaterial(slog.New(slog.DiscardHandler))
		}
		if err == nil || !strings.Contains(err.Error(), tc.want) || cliutil.ExitCode(err) != cliutil.ExitUsage {
			t.Errorf("%v %q: %v", tc.args, tc.file, err)
		}
	}
}
