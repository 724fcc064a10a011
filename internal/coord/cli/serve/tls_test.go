package serve

import (
	"bytes"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/certs/certtest"
	"gopherwood/internal/platform/cliutil"
)

// TestTLSSettings: which ports and which rules come from flags and from a zoo.cfg.
func TestTLSSettings(t *testing.T) {
	dir, _ := clitest.TLSDir(t)
	in := func(name string) string { return filepath.Join(dir, name) }
	cert := []string{"--tls-cert", in("own.crt"), "--tls-key", in("own.key")}
	stores := "\nssl.keyStore.location=" + in("both.pem") + "\nssl.trustStore.location=" + in("ca.crt") + "\n"
	quorum := strings.ReplaceAll(stores, "ssl.", "ssl.quorum.")
	for _, tc := range []struct {
		name         string
		args         []string
		file         string
		plain, mixed bool
		auth         certs.ClientAuth
		clients      bool // TLS
		members      string
	}{
		{"nothing", nil, "", true, false, 0, false, ""},
		{"a secure port alone", append(cert, "--secure-client-port", "2281"), "", false, false, certs.ClientAuthNone, true, ""},
		{"both ports", append(cert, "--secure-client-port", "2281", "--client-port", "2181"), "", true, false, certs.ClientAuthNone, true, ""},
		{"one port for both", append(cert, "--tls-on-client-port"), "", true, true, certs.ClientAuthNone, true, ""},
		{"with an authority", append(cert, "--tls-ca", in("ca.crt"), "--secure-client-port", "2281"), "", false, false, certs.ClientAuthNeed, true, ""},
		{"wanted", append(cert, "--tls-ca", in("ca.crt"), "--secure-client-port", "2281", "--tls-client-auth", "want"), "", false, false, certs.ClientAuthWant, true, ""},
		{"a file", nil, "secureClientPort=2281" + stores, false, false, certs.ClientAuthNeed, true, ""},
		{"a file with both", nil, "clientPort=2181\nsecureClientPort=2281\nssl.clientAuth=none" + stores, true, false, certs.ClientAuthNone, true, ""},
		{"a file with one port for both", nil, "client.portUnification=true" + stores, true, true, certs.ClientAuthNeed, true, ""},
		{"unification without a key store", nil, "client.portUnification=true", true, false, 0, false, ""},
		{"unification without clientPort", nil, "secureClientPort=2281\nclient.portUnification=true" + stores, false, false, certs.ClientAuthNeed, true, ""},
		{"unification with both ports", nil, "clientPort=2181\nsecureClientPort=2281\nclient.portUnification=true" + stores, true, true, certs.ClientAuthNeed, true, ""},
		{"unification by the flag", []string{"--tls-on-client-port"}, "secureClientPort=2281" + stores, true, true, certs.ClientAuthNeed, true, ""},
		{"unification with a certificate by flags", cert, "client.portUnification=true", true, true, certs.ClientAuthNone, true, ""},
		{"wanted without a trust store", nil, "secureClientPort=2281\nssl.clientAuth=want\nssl.keyStore.location=" + in("both.pem"), false, false, certs.ClientAuthNone, true, ""},
		{"sslQuorum on a standalone server", nil, "sslQuorum=true", true, false, 0, false, ""},
		{"members by flags", []string{"--peer-tls-cert", in("both.pem"), "--peer-tls-ca", in("ca.crt")}, "", true, false, 0, false, "dial"},
		{"members by a file", nil, "sslQuorum=true" + quorum, true, false, 0, false, "dial"},
		{"members that change over", nil, "portUnification=true" + quorum, true, false, 0, false, "mixed"},
		{"members that have changed over", nil, "sslQuorum=true\nportUnification=true" + quorum, true, false, 0, false, "dial mixed"},
		{"mistakes of no consequence", nil, "ssl.crl=true\nssl.quorum.clientAuth=maybe", true, false, 0, false, ""},
		{"members that may be unified", nil, "portUnification=true", true, false, 0, false, ""},
	} {
		args := tc.args
		if tc.file != "" {
			args = append(args, "--config", clitest.ZooCfg(t, tc.file, ""))
		}
		s, err := resolveArgs(t, args...)
		if err != nil {
			t.Errorf("%s: %v", tc.name, err)
			continue
		}
		log := slog.New(slog.DiscardHandler)
		source, err := s.clientMaterial(log)
		if err != nil || (source != nil) != tc.clients || s.isPlain() != tc.plain || s.unified() != tc.mixed {
			t.Errorf("%s: plain %v, unified %v, TLS %v, %v", tc.name, s.isPlain(), s.unified(), source != nil, err)
			continue
		}
		if source != nil {
			if source.ClientAuth() != tc.auth {
				t.Errorf("%s: clients show certificates: %v, want %v", tc.name, source.ClientAuth(), tc.auth)
			}
			source.Close()
		}
		members, err := s.memberMaterial(log)
		got := ""
		if members != nil {
			if members.Dial {
				got = "dial"
			}
			if members.AlsoPlain {
				got = strings.TrimSpace(got + " mixed")
			}
			members.Source.Close()
		}
		if err != nil || got != tc.members {
			t.Errorf("%s: members %q, %v; want %q", tc.name, got, err, tc.members)
		}
	}
}

// TestMemberNames: for a zoo.cfg that says nothing of them, the names in members' certificates are not checked.
func TestMemberNames(t *testing.T) {
	dir, _ := clitest.TLSDir(t)
	stores := "sslQuorum=true\nssl.quorum.keyStore.location=" + filepath.Join(dir, "both.pem") + "\nssl.quorum.trustStore.location=" + filepath.Join(dir, "ca.crt") + "\n"
	for _, tc := range []struct {
		file, servers, clients string // whose names are checked
	}{
		{"", "", ""},
		{"fips-mode=true", "", ""},
		{"ssl.quorum.clientHostnameVerification=false", "", ""},
		{"ssl.quorum.hostnameVerification=false", "", ""},
		{"ssl.quorum.hostnameVerification=true", "servers", "clients"},
		{"fips-mode=false", "servers", "clients"},
		{"fips-mode=false\nssl.quorum.clientHostnameVerification=false", "servers", ""},
		{"ssl.quorum.clientHostnameVerification=true", "servers", "clients"},
	} {
		s, err := resolveArgs(t, "--config", clitest.ZooCfg(t, stores+tc.file, ""))
		if err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		o := s.memberOptions(slog.New(slog.NewTextHandler(&out, nil)))
		if o.AnyServerName != (tc.servers == "") || o.CheckClientName != (tc.clients != "") {
			t.Errorf("%q: servers' names unchecked: %v, clients' checked: %v", tc.file, o.AnyServerName, o.CheckClientName)
		}
		if said := strings.Count(out.String(), "but not the host name"); said > 1 || (said == 1) != o.AnyServerName {
			t.Errorf("%q: %s", tc.file, &out)
		}
	}
}

// TestTLSMistakes: one sentence that names the setting and the remedy, and exit code 2.
func TestTLSMistakes(t *testing.T) {
	dir, ca := clitest.TLSDir(t)
	in := func(name string) string { return filepath.Join(dir, name) }
	peers := []string{"--id", "1", "--peers", three}
	ca.Issue(t, certtest.Leaf{Name: "other"}).Files(t, dir, "other")
	for _, tc := range []struct {
		args []string
		file string
		want string
	}{
		{[]string{"--secure-client-port", "2281"}, "", "ssl.keyStore.location is missing; TLS needs it to name a file with a certificate and its private key"},
		{[]string{"--tls-cert", in("own.crt")}, "", "--tls-cert, --tls-key and --tls-ca require a TLS port; add --secure-client-port or --tls-on-client-port"},
		{[]string{"--tls-cert", in("none"), "--secure-client-port", "1"}, "", "--tls-cert=" + in("none") + ": the file cannot be read (no such file or directory); correct the path or its permissions"},
		{[]string{"--tls-cert", in("own.crt"), "--tls-key", in("other.key"), "--secure-client-port", "1"}, "", "its private key does not match its first certificate, CN=own; use a matching pair"},
		{[]string{"--tls-cert", in("both.pem"), "--tls-client-auth", "need", "--secure-client-port", "1"}, "", "--tls-ca is missing; it specifies the CAs that must have signed the other side's certificate (or set --tls-client-auth to none)"},
		{[]string{"--tls-cert", in("both.pem"), "--tls-client-auth", "maybe", "--secure-client-port", "1"}, "", `--tls-client-auth "maybe": give need, want or none`},
		{nil, "secureClientPort=2281\nssl.keyStore.location=" + in("both.pem"), "ssl.trustStore.location is missing; it specifies the CAs that must have signed the other side's certificate (or set ssl.clientAuth to none)"},
		{peers, "sslQuorum=true", "ssl.quorum.keyStore.location is missing"},
		{peers, "sslQuorum=true\nssl.quorum.crl=true", "ssl.quorum.crl=true enables revocation checks"},
		{nil, "secureClientPort=2281\nssl.clientAuth=maybe", "ssl.clientAuth=maybe is invalid; use none, want or need"},
		{[]string{"--peer-tls-ca", in("ca.crt")}, "", "require --peer-tls-cert"},
	} {
		args := tc.args
		if tc.file != "" {
			args = append(args, "--config", clitest.ZooCfg(t, tc.file, ""))
		}
		s, err := resolveArgs(t, args...)
		if err == nil {
			_, err = s.clientMaterial(slog.New(slog.DiscardHandler))
		}
		if err == nil {
			_, err = s.memberMaterial(slog.New(slog.DiscardHandler))
		}
		if err == nil || !strings.Contains(err.Error(), tc.want) || cliutil.ExitCode(err) != cliutil.ExitUsage {
			t.Errorf("%v %q: %v (code %d), want %q", tc.args, tc.file, err, cliutil.ExitCode(err), tc.want)
		}
	}
}
