package migrate

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/certs/certtest"
)

const quorumJAAS = `QuorumServer { org.apache.zookeeper.server.auth.DigestLoginModule required user_member="by \"and\" by"; };
QuorumLearner { org.apache.zookeeper.server.auth.DigestLoginModule required username="member" password="by \"and\" by"; };
`

// quorumLogin makes ZooKeeper's servers log in with each other.
var quorumLogin = []string{"quorum.auth.enableSasl=true", "quorum.auth.learnerRequireSasl=true", "quorum.auth.serverRequireSasl=true", "fips-mode=false"}

// TestGuarded goes there and back with ensembles whose servers don't let everybody in: with a login, with TLS, with both.
func TestGuarded(t *testing.T) {
	need(t)
	dir := t.TempDir()
	jaas := filepath.Join(dir, "jaas.conf")
	if err := os.WriteFile(jaas, []byte(quorumJAAS), 0o600); err != nil {
		t.Fatal(err)
	}
	ca := certtest.NewAuthority(t, "members")
	trust := ca.File(t, dir, "ca.pem")
	key := ca.Issue(t, certtest.Leaf{Name: "member"}).File(t, dir, "member.pem")

	wrong := filepath.Join(dir, "wrong.conf")
	if err := os.WriteFile(wrong, []byte(strings.ReplaceAll(quorumJAAS, "and", "or")), 0o600); err != nil {
		t.Fatal(err)
	}
	login := quorumLogin
	tls := []string{"sslQuorum=true", "ssl.quorum.keyStore.location=" + key, "ssl.quorum.trustStore.location=" + trust}
	for _, tt := range []struct {
		name         string
		theirs, ours []string
		wrong        []string // arguments of a check that fails, and what it says
	}{
		{"login", login, []string{"java.security.auth.login.config=" + jaas}, []string{"--jaas", wrong, `does not accept the user "member"`}},
		{"TLS", tls, tls, []string{"--jaas", jaas, "section QuorumLearner"}},
		{"both", append(login[:len(login):len(login)], tls...), append(tls[:len(tls):len(tls)], "java.security.auth.login.config="+jaas), []string{"--jaas", jaas, "require TLS"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			o := handingOver("3.9.5")
			o.Config = append(o.Config, tt.theirs...)
			o.Env = append(o.Env, "JAVA_TOOL_OPTIONS=-Djava.security.auth.login.config="+jaas)
			zk := ensemble.Start(t, o)

			config := filepath.Join(t.TempDir(), "zoo.cfg")
			text := "dataDir=" + t.TempDir() + "\nfollow=" + zk.Connect() + "\n"
			for _, line := range tt.ours {
				text += line + "\n"
			}
			if err := os.WriteFile(config, []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
			run(t, "migrate", "check", "--config", config)
			refused(t, "require TLS (sslQuorum) or SASL", "--from", zk.Connect())
			refused(t, tt.wrong[2], "--from", zk.Connect(), tt.wrong[0], tt.wrong[1])

			mine := ourOptions(3)
			mine.Config = append(mine.Config, "follow="+zk.Connect())
			mine.Config = append(mine.Config, tt.ours...)
			ours := ensemble.Start(t, mine)
			load := startLoad(t, ours.Connect()+","+zk.Connect(), "3.9.5", 3)
			time.Sleep(3 * time.Second)
			load.end()
			alike(t, zk, ours)
			run(t, "migrate", "switch", "--admin", admins(ours), "--zookeeper-auth", "digest:"+string(super.Auth))
			standingBy(t, ours, 3)
			follow(t, ours, zk)
			run(t, "migrate", "back", "--admin", admins(ours))
			alike(t, zk, ours)
		})
	}
}

// refused checks an ensemble with what is not enough for it.
func refused(t *testing.T, why string, args ...string) {
	t.Helper()
	binary, err := ensemble.Binary(ensemble.Gopherwood)
	if err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command(binary, append([]string{"migrate", "check"}, args...)...).CombinedOutput()
	if err == nil || !strings.Contains(string(out), why) {
		t.Errorf("migrate check %s: %v, and not %q:\n%s", strings.Join(args, " "), err, why, out)
	}
}
