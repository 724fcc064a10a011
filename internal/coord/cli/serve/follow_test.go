package serve

import (
	"log/slog"
	"strings"
	"testing"

	"gopherwood/internal/coord/cli/clitest"
)

// TestDoor: how ZooKeeper's servers log in matters to those who go there, and keeps no other server from starting.
func TestDoor(t *testing.T) {
	const users = `QuorumServer { a.DigestLoginModule required user_m="sesame"; };`
	for name, test := range map[string]struct {
		jaas          string
		logs, asks    bool
		why           string
		missing, none bool
	}{
		"both":       {jaas: users + `QuorumLearner { a.DigestLoginModule required username="m" password="sesame"; };`, logs: true, asks: true},
		"learner":    {jaas: `QuorumLearner { a.DigestLoginModule required username="m" password="sesame"; };`, logs: true},
		"neither":    {jaas: "Server { a.DigestLoginModule required; };"},
		"Kerberos":   {jaas: "QuorumLearner { com.sun.security.auth.module.Krb5LoginModule required; };" + users, why: "only DigestLoginModule is supported"},
		"unreadable": {jaas: "QuorumLearner", why: "line 1"},
		"no file":    {missing: true, why: "no such file"},
		"no JAAS":    {none: true},
	} {
		file := ""
		if !test.none {
			file = clitest.SecretFile(t, test.jaas)
		}
		if test.missing {
			file += ".gone"
		}
		s, err := resolved(t, "--jaas", file)
		if err != nil {
			t.Fatal(err)
		}
		d, err := s.door(nil, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if (d.Login != nil) != test.logs || d.Asks != test.asks || d.Asks && d.Users == nil || (d.Err != nil) != (test.why != "") {
			t.Errorf("%s: logs in: %v, asks for it: %v, closed: %v", name, d.Login != nil, d.Asks, d.Err)
		}
		err = d.Err
		if (err != nil) != (test.why != "") || err != nil && !strings.Contains(err.Error(), test.why) {
			t.Errorf("%s: %v, want %q", name, err, test.why)
		}
	}
}
