package serve

import (
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/keytab"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/coord/daemon"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/certs/certtest"
	"gopherwood/internal/platform/cliutil"
)

const (
	digestModule   = "x.DigestLoginModule required "
	kerberosModule = `x.Krb5LoginModule required principal="zookeeper/a" keyTab="FILE:KEYTAB"; `
	quorumServer   = `QuorumServer { ` + digestModule + `user_quorum="sesame"; };`
	quorumLearner  = `QuorumLearner { ` + digestModule + `username="quorum" password="sesame"; };`
	enableSASL     = "server.1=a:2888:3888\nserver.2=b:2888:3888\nquorum.auth.enableSasl=true\n"
)

// loaded is a server's configuration with a JAAS file that the JVM's flags name.
type loaded struct {
	*settings
	config       daemon.Config
	jaas, keytab string
	log          strings.Builder
}

func keytabOf(t *testing.T, version uint8) []byte {
	t.Helper()
	kt := keytab.New()
	if err := kt.AddEntry("zookeeper/a", "R", "sesame", time.Unix(1, 0), version, etypeID.AES128_CTS_HMAC_SHA1_96); err != nil {
		t.Fatal(err)
	}
	b, err := kt.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func loadLogins(t *testing.T, cfg, jaas, prefix string) (l *loaded, err error) {
	t.Helper()
	l = &loaded{keytab: clitest.SecretFile(t, string(keytabOf(t, 1)))}
	l.jaas = clitest.SecretFile(t, strings.ReplaceAll(jaas, "KEYTAB", l.keytab))
	flags := "-Dsecret=sesame -Djava.security.krb5.conf=" + os.DevNull
	if jaas != "" {
		flags += " -Djava.security.auth.login.config=" + prefix + l.jaas
	}
	t.Setenv("SERVER_JVMFLAGS", flags)
	if l.settings, err = resolved(t, "--config", clitest.ZooCfg(t, cfg, "1")); err != nil {
		t.Fatal(err)
	}
	l.config = l.daemonConfig(nil)
	return l, l.loadSecrets(&l.config, slog.New(slog.NewTextHandler(&l.log, nil)))
}

func TestJAASFiles(t *testing.T) {
	const passwords, bob = "[DIGEST-MD5 SCRAM-SHA-256]", `user_bob="sesame"; `
	section := func(modules string) string { return "Server { " + modules + " };" }
	for name, c := range map[string]struct{ cfg, jaas, prefix, want, logged, err string }{
		"Kafka's module":         {jaas: section("x.PlainLoginModule required " + bob), want: passwords},
		"a URL":                  {jaas: section(digestModule + bob), prefix: "file://", want: passwords},
		"an override":            {jaas: section(digestModule + bob), prefix: "=file:", want: passwords},
		"a property":             {jaas: section(digestModule+`user_bob="${secret}";`) + `Other { x.y required a="${none}"; };`, want: passwords},
		"an undefined property":  {jaas: section(digestModule + `user_bob="${sesame}";`), err: `section Server: the option "user_bob" has a ${property} that is not defined`},
		"a name with a realm":    {jaas: section(digestModule + `"user_a@b"="sesame" ` + bob), want: passwords, logged: `a@b\" is not a valid user name`},
		"no users":               {jaas: section(digestModule + `username="bob" password="sesame";`), want: "[DIGEST-MD5]", logged: "no client can log in"},
		"an unlisted superuser":  {cfg: "SASLAuthenticationProvider.superPassword=sesame", jaas: section(digestModule + bob), want: passwords, logged: "the JAAS file has no user_super"},
		"Kerberos and Kafka's":   {jaas: section(kerberosModule + "x.PlainLoginModule required " + bob), want: "[GSSAPI]", logged: "ignoring a login module beside Krb5LoginModule"},
		"Kerberos and passwords": {jaas: section(kerberosModule + digestModule + bob), want: "[DIGEST-MD5 SCRAM-SHA-256 GSSAPI]"},
		"any principal":          {jaas: section(strings.Replace(kerberosModule, "zookeeper/a", "*", 1)), want: "[DIGEST-MD5]", logged: "accepts no Kerberos login"},
		"another principal":      {jaas: section(strings.Replace(kerberosModule, "/a", "/b", 1)), err: `it has keys for ["zookeeper/a@R"]`},

		"enableSasl":               {cfg: enableSASL, jaas: quorumServer + quorumLearner, want: "[] dial=false required=false", logged: "servers that do not log in are still accepted"},
		"learnerRequireSasl":       {cfg: enableSASL + "quorum.auth.learnerRequireSasl=true", jaas: quorumServer + quorumLearner, want: "[] dial=true required=false", logged: "still accepted"},
		"serverRequireSasl":        {cfg: enableSASL + "quorum.auth.learnerRequireSasl=true\nquorum.auth.serverRequireSasl=true", jaas: quorumServer + quorumLearner, want: "[] dial=true required=true"},
		"Kerberos in one section":  {cfg: enableSASL + "quorum.auth.learner.saslLoginContext=Server\nquorum.auth.server.saslLoginContext=Server", jaas: section(kerberosModule), want: "[GSSAPI] dial=false required=false"},
		"standalone":               {cfg: "quorum.auth.enableSasl=true", want: "[]"},
		"one that others may join": {cfg: "server.1=a:2888:3888\nstandaloneEnabled=false\nquorum.auth.enableSasl=true", err: "needs a JAAS file"},
		"no file":                  {cfg: enableSASL, err: "needs a JAAS file with the sections QuorumLearner and QuorumServer"},
		"no QuorumLearner":         {cfg: enableSASL, jaas: quorumServer, err: "it has no section QuorumLearner"},
		"no QuorumServer":          {cfg: enableSASL, jaas: quorumLearner, err: "it has no section QuorumServer"},
		"no password":              {cfg: enableSASL, jaas: quorumServer + strings.Replace(quorumLearner, "password", "x", 1), err: "section QuorumLearner needs username and password"},
		"no quorum users":          {cfg: enableSASL, jaas: strings.Replace(quorumServer, "user_", "", 1) + quorumLearner, err: "section QuorumServer needs user_NAME"},
	} {
		t.Run(name, func(t *testing.T) {
			l, err := loadLogins(t, c.cfg, c.jaas, c.prefix)
			if said := fmt.Sprint(err, l.log.String()); strings.Contains(said, "sesame") || !strings.Contains(l.log.String(), c.logged) {
				t.Errorf("said %s, want %q", said, c.logged)
			}
			if err != nil || c.err != "" {
				if c.err == "" || !strings.Contains(fmt.Sprint(err), c.err) || cliutil.ExitCode(err) != cliutil.ExitUsage {
					t.Errorf("%v, want %q", err, c.err)
				}
				return
			}
			got := fmt.Sprint(mechanisms(l.config.Server.Security))
			if login := l.config.Peers.Login; login != nil {
				got += fmt.Sprintf(" dial=%t required=%t", login.Dial, login.Required)
			}
			if got != c.want {
				t.Errorf("%s, want %s", got, c.want)
			}
		})
	}
}

// logsIn reports whether one server can log in to another.
func logsIn(t *testing.T, from, to peer.Credentials) bool {
	t.Helper()
	initiator, err := from.Initiate(t.Context(), "a")
	if err != nil {
		t.Fatal(err)
	}
	acceptor := to.Accept(nil)
	token, err := initiator.Step(nil)
	for err == nil && !initiator.Done() {
		if token, _, err = acceptor.Step(token); err == nil {
			token, err = initiator.Step(token)
		}
	}
	return err == nil
}

func TestSecretsAreReloaded(t *testing.T) {
	const clients = "Server { " + kerberosModule + "};"
	servers := func(password string) string {
		return strings.ReplaceAll(quorumServer+quorumLearner, "sesame", password)
	}
	l, err := loadLogins(t, enableSASL, clients+servers("old"), "")
	if err != nil {
		t.Fatal(err)
	}
	others := map[string]peer.Credentials{}
	for _, password := range []string{"old", "new"} {
		other, err := loadLogins(t, enableSASL, servers(password), "")
		if err != nil {
			t.Fatal(err)
		}
		others[password] = other.config.Peers.Login.Credentials
	}
	log := slog.New(slog.DiscardHandler)
	srv, err := server.New(server.Config{Log: log, Security: l.config.Server.Security})
	if err != nil {
		t.Fatal(err)
	}
	part, own := l.reloadables(&l.config, srv, log)[0], l.config.Peers.Login.Credentials
	for _, step := range []struct{ name, file, text, err, password string }{
		{"a syntax error", l.jaas, clients + servers("new") + "Client {", "expected the class of a module", "old"},
		{"a missing quorum section", l.jaas, clients + quorumServer, "no section QuorumLearner", "old"},
		{"a missing section for clients", l.jaas, servers("new"), "no section Server any more", "old"},
		{"a new password", l.jaas, clients + servers("new"), "", "new"},
		{"a truncated keytab", l.keytab, "", "not a keytab", "new"},
		{"a new keytab", l.keytab, string(keytabOf(t, 2)), "", "new"},
	} {
		if part.Changed() {
			t.Fatalf("before %s: the same files would be read again", step.name)
		}
		if certtest.Write(t, step.file, []byte(strings.ReplaceAll(step.text, "KEYTAB", l.keytab))); !part.Changed() {
			t.Fatalf("%s is not noticed", step.name)
		}
		before := l.secrets.clients[0]
		err := part.Reload()
		if kept := l.secrets.clients[0] == before; kept != (step.err != "") || (err != nil) != kept || !strings.Contains(fmt.Sprint(err), step.err) {
			t.Errorf("%s: %v, want %q; the keys for clients are kept: %t", step.name, err, step.err, kept)
		}
		for password, other := range others {
			if out, in := logsIn(t, own, other), logsIn(t, other, own); out != (password == step.password) || in != out {
				t.Errorf("%s: with the %s password it logs in: %t, and accepts: %t", step.name, password, out, in)
			}
		}
	}
}
