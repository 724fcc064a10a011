package serve

import (
	"bytes"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/textfile/texttest"
)

// secured is what serve makes of arguments.
func secured(t *testing.T, args ...string) (server.Security, string, error) {
	t.Helper()
	s, err := resolved(t, args...)
	if err != nil {
		return server.Security{}, "", err
	}
	var log bytes.Buffer
	c := s.daemonConfig(nil)
	err = s.loadSecrets(&c, slog.New(slog.NewTextHandler(&log, nil)))
	return c.Server.Security, log.String(), err
}

// resolved are the settings that serve makes of its arguments.
func resolved(t *testing.T, args ...string) (*settings, error) {
	t.Helper()
	var s settings
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	s.flags(f)
	if err := f.Parse(args); err != nil {
		t.Fatal(err)
	}
	return &s, s.resolve()
}

func mechanisms(c server.Security) (names []string) {
	for _, m := range c.SASL {
		names = append(names, m.Name())
	}
	return names
}

const someJAAS = `Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_super="sesame" user_bob="sesame"; };
Other { org.apache.zookeeper.server.auth.DigestLoginModule required user_eve="sesame"; };
Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="bob" password="sesame"; };`

func TestSecurity(t *testing.T) {
	both := []string{"DIGEST-MD5", "SCRAM-SHA-256"}
	jaas := clitest.SecretFile(t, someJAAS)
	for name, test := range map[string]struct {
		args       []string
		env        string
		mechanisms []string
		check      func(c server.Security) bool
	}{
		"nothing":                 {check: func(c server.Security) bool { return c.Enforce == nil && !c.SASLInACLs }},
		"a users' file":           {args: []string{"--sasl-users", clitest.SecretFile(t, "bob plain sesame\n")}, mechanisms: both},
		"verifiers of one kind":   {args: []string{"--sasl-users", clitest.SecretFile(t, "bob digest-md5 "+strings.Repeat("0", 32))}, mechanisms: both[:1]},
		"a JAAS file":             {args: []string{"--jaas", jaas}, mechanisms: both},
		"a JAAS file by zoo.cfg":  {args: []string{"--config", clitest.ZooCfg(t, "java.security.auth.login.config="+jaas+"\nsasl.serverconfig=Other", "")}, mechanisms: both},
		"a JAAS file by the JVM":  {env: "-Xmx1g -Djava.security.auth.login.config=" + jaas + " -Dzookeeper.sasl.serverconfig=Other", mechanisms: both},
		"a JVM's file without us": {env: "-Djava.security.auth.login.config=" + jaas + " -Dzookeeper.sasl.serverconfig=None"},
		"FIPS":                    {args: []string{"--jaas", jaas, "--config", clitest.ZooCfg(t, "fips-mode=true", "")}, mechanisms: both[1:]},
		"everything": {args: []string{"--jaas", jaas, "--config", clitest.ZooCfg(t, `authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider
sessionRequireClientSASLAuth=true
superUser=root
superUser.2=admin
allowSaslFailedClients=true
DigestAuthenticationProvider.digestAlg=SHA-256
skipACL=yes
SASLAuthenticationProvider.superPassword=sesame`, "")}, mechanisms: both, check: func(c server.Security) bool {
			return c.SASLInACLs && slices.Equal(c.Enforce, []string{"sasl"}) && slices.Equal(c.SuperUsers, []string{"root", "admin"}) && c.KeepFailedSASL && c.DigestAlgorithm == "SHA-256" && c.SkipACL
		}},
		"enforced": {args: []string{"--config", clitest.ZooCfg(t, "enforce.auth.enabled=true\nenforce.auth.schemes=digest, x509\nDigestAuthenticationProvider.enabled=false", "")}, check: func(c server.Security) bool {
			return slices.Equal(c.Enforce, []string{"digest", "x509"}) && c.NoDigest
		}},
		"schemes but not enforced": {args: []string{"--config", clitest.ZooCfg(t, "enforce.auth.schemes=digest", "")}, check: func(c server.Security) bool { return c.Enforce == nil }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("SERVER_JVMFLAGS", test.env)
			c, log, err := secured(t, test.args...)
			if err != nil || !slices.Equal(mechanisms(c), test.mechanisms) || (test.check != nil && !test.check(c)) {
				t.Errorf("%+v %v", c, err)
			}
			if strings.Contains(log, "sesame") {
				t.Errorf("the log holds a password: %s", log)
			}
		})
	}
}

func TestBadSecurity(t *testing.T) {
	for name, test := range map[string]struct {
		args []string
		want string
	}{
		"no file":              {[]string{"--sasl-users", "/nowhere/users"}, "--sasl-users /nowhere/users"},
		"a bad users' file":    {[]string{"--sasl-users", clitest.SecretFile(t, "\nbob sesame")}, "line 2: expected NAME digest-md5 HASH"},
		"no JAAS file":         {[]string{"--jaas", "/nowhere/jaas"}, "/nowhere/jaas"},
		"a bad JAAS file":      {[]string{"--jaas", clitest.SecretFile(t, "Server { x.y sesame; };")}, "line 1: expected required"},
		"another section":      {[]string{"--jaas", clitest.SecretFile(t, "Client { x.y required; };")}, "it has no section Server"},
		"Kerberos without key": {[]string{"--jaas", clitest.SecretFile(t, "Server { x.Krb5LoginModule required useTicketCache=true; };")}, "needs keyTab and principal"},
		"no principal":         {[]string{"--krb5-keytab", "x"}, "give both"},
		"no keytab":            {[]string{"--krb5-keytab", clitest.SecretFile(t, "sesame"), "--krb5-principal", "zookeeper/h@R"}, "it is not a keytab"},
		"enforced nothing":     {[]string{"--config", clitest.ZooCfg(t, "enforce.auth.enabled=true", "")}, "needs enforce.auth.schemes"},
		"rules":                {[]string{"--krb5-keytab", "x", "--krb5-principal", "y", "--config", clitest.ZooCfg(t, "security.auth_to_local=RULE:[0:$1]", "")}, "cannot be applied: RULE:[0:$1]: \"0\" is not a valid number of principal components"},
		"a legacy code page":   {[]string{"--sasl-users", clitest.SecretFile(t, "bob plain x\nann plain sesam\xeb")}, "line 2: non-ASCII characters in an unknown legacy encoding"},
		"a JAAS file in one":   {[]string{"--jaas", clitest.SecretFile(t, strings.Replace(someJAAS, "sesame", "sesam\xeb", 1))}, "non-ASCII characters in an unknown legacy encoding"},
	} {
		t.Run(name, func(t *testing.T) {
			_, _, err := secured(t, test.args...)
			if err == nil || !strings.Contains(err.Error(), test.want) || strings.Contains(err.Error(), "sesame") || cliutil.ExitCode(err) != cliutil.ExitUsage {
				t.Errorf("%v, want %s", err, test.want)
			}
		})
	}
}

// saslUser is what sasl-user answers to a password, and what it says about it.
func saslUser(password string) (lines, remarks string, err error) {
	cmd := NewSASLUserCommand()
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	var out, errOut bytes.Buffer
	cmd.SetArgs([]string{"bob"})
	cmd.SetIn(strings.NewReader(password))
	cmd.SetOut(&out)
	cmd.SetErr(&errOut)
	err = cmd.Execute()
	return out.String(), errOut.String(), err
}

func TestPasswordAsPeopleSaveIt(t *testing.T) {
	digest := func(lines string) string { line, _, _ := strings.Cut(lines, "\n"); return line }
	clean, _, err := saslUser("sésame ouvre-toi\n")
	if err != nil {
		t.Fatal(err)
	}
	for name, saved := range texttest.Saved("sésame ouvre-toi\n") {
		if lines, remarks, err := saslUser(saved); digest(lines) != digest(clean) || remarks != "" || err != nil {
			t.Errorf("%s: %s; want %s; %s %v", name, digest(lines), digest(clean), remarks, err)
		}
	}
	if lines, remarks, err := saslUser("sésame ouvre-toi \n"); digest(lines) == digest(clean) || !strings.Contains(remarks, "trailing whitespace") || err != nil {
		t.Errorf("a blank at the end: %s %s %v", lines, remarks, err)
	}
	if lines, _, err := saslUser("s\xe9same\n"); lines != "" || cliutil.ExitCode(err) != cliutil.ExitUsage || !strings.Contains(err.Error(), "UTF-8") {
		t.Errorf("a legacy code page: %s %v", lines, err)
	}
}

func TestUsersAsPeopleSaveThem(t *testing.T) {
	for name, saved := range texttest.Saved("bob plain sesame\nann plain sésame\n") {
		if c, log, err := secured(t, "--sasl-users", clitest.SecretFile(t, saved)); err != nil || len(c.SASL) != 2 || !strings.Contains(log, "users=2") {
			t.Errorf("users, %s: %v %s", name, err, log)
		}
	}
	for name, saved := range texttest.Saved("// Größe\n" + someJAAS) {
		if c, log, err := secured(t, "--jaas", clitest.SecretFile(t, saved)); err != nil || len(c.SASL) != 2 || !strings.Contains(log, "users=2") {
			t.Errorf("JAAS, %s: %v %s", name, err, log)
		}
	}
}

func TestSASLUser(t *testing.T) {
	cmd := NewSASLUserCommand()
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	var out bytes.Buffer
	cmd.SetArgs([]string{"bob"})
	cmd.SetIn(strings.NewReader("sesame\r\nmore"))
	cmd.SetOut(&out)
	if err := cmd.Execute(); err != nil {
		t.Fatal(err)
	}
	if !strings.HasPrefix(out.String(), "bob digest-md5 ") || strings.Count(out.String(), "\n") != 2 || strings.Contains(out.String(), "sesame") {
		t.Errorf("%s", out.String())
	}
	c, log, err := secured(t, "--sasl-users", clitest.SecretFile(t, out.String()))
	if err != nil || len(c.SASL) != 2 || strings.Contains(log, "others") {
		t.Errorf("%+v %v %s", c, err, log)
	}
}
