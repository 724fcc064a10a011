package configs

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/test/poll"
)

const (
	homeRealm    = "EXAMPLE.COM"
	trustedRealm = "CORP.EXAMPLE"
)

// kdc is an MIT KDC for both realms.
type kdc struct {
	dir        string
	principals map[string]bool
}

func startKDC(t *testing.T) *kdc {
	t.Helper()
	k := &kdc{dir: t.TempDir(), principals: map[string]bool{}}
	addr := fmt.Sprintf("127.0.0.1:%d", freePort(t))
	client := fmt.Sprintf("[libdefaults]\n default_realm = %s\n dns_lookup_kdc = false\n dns_lookup_realm = false\n dns_canonicalize_hostname = false\n"+
		" rdns = false\n udp_preference_limit = 1\n[domain_realm]\n localhost = %[1]s\n[realms]\n", homeRealm)
	server := fmt.Sprintf("[kdcdefaults]\n kdc_listen = %s\n kdc_tcp_listen = %[1]s\n[realms]\n", addr)
	for _, realm := range []string{homeRealm, trustedRealm} {
		client += fmt.Sprintf(" %s = {\n  kdc = %s\n }\n", realm, addr)
		server += fmt.Sprintf(" %s = {\n  database_name = %s\n  key_stash_file = %[2]s.stash\n }\n", realm, filepath.Join(k.dir, realm))
	}
	write(t, k.conf(), client)
	write(t, filepath.Join(k.dir, "kdc.conf"), server)
	for _, realm := range []string{homeRealm, trustedRealm} {
		k.run(t, "kdb5_util", "create", "-s", "-P", "master", "-r", realm)
		k.run(t, "kadmin.local", "-r", realm, "addprinc", "-pw", "trust", "krbtgt/"+homeRealm+"@"+trustedRealm)
	}
	cmd := k.command(t, "krb5kdc", "-n", "-r", homeRealm, "-r", trustedRealm)
	start(t, cmd)
	poll.NoError(t, "the KDC listens", func() error {
		c, err := net.Dial("tcp", addr)
		if err == nil {
			c.Close()
		}
		return err
	})
	return k
}

func (k *kdc) conf() string { return filepath.Join(k.dir, "krb5.conf") }

func (k *kdc) command(t *testing.T, name string, args ...string) *exec.Cmd {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		path, err = exec.LookPath("/usr/sbin/" + name) // not in every user's PATH
	}
	if err != nil {
		t.Fatalf("%s is missing: install krb5-kdc and krb5-admin-server", name)
	}
	cmd := exec.Command(path, args...)
	cmd.Env = append(os.Environ(), "KRB5_CONFIG="+k.conf(), "KRB5_KDC_PROFILE="+filepath.Join(k.dir, "kdc.conf"))
	return cmd
}

func (k *kdc) run(t *testing.T, name string, args ...string) {
	t.Helper()
	if out, err := k.command(t, name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %v: %v\n%s", name, args, err, out)
	}
}

// add creates a principal unless it exists, and returns its realm.
func (k *kdc) add(t *testing.T, principal string) (realm string) {
	t.Helper()
	name, realm, ok := strings.Cut(principal, "@")
	if !ok {
		realm = homeRealm
	}
	if principal = name + "@" + realm; !k.principals[principal] {
		k.run(t, "kadmin.local", "-r", realm, "addprinc", "-randkey", principal)
		k.principals[principal] = true
	}
	return realm
}

// keytab adds the keys of the principals to a file. Other keytabs with the same principals stay valid.
func (k *kdc) keytab(t *testing.T, file string, principals ...string) {
	t.Helper()
	for _, principal := range principals {
		k.run(t, "kadmin.local", "-r", k.add(t, principal), "ktadd", "-norandkey", "-k", file, principal)
	}
}

// renew replaces a principal's key, and returns a keytab with only the new one.
func (k *kdc) renew(t *testing.T, principal string) []byte {
	t.Helper()
	file := filepath.Join(t.TempDir(), "keytab")
	k.run(t, "kadmin.local", "-r", k.add(t, principal), "ktadd", "-k", file, principal)
	return []byte(read(t, file))
}

// start runs a process until the test ends.
func start(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	ensemble.EndWithParent(cmd)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have exited
		_ = cmd.Wait()
	})
}
