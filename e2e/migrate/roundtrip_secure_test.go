package migrate

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gopherwood/client"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/certs/certtest"
	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/zk"
)

const clientJAAS = `Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_bob="secret"; };
`

// TestRoundTripsSecured is one round trip with TLS and SASL, both between the servers and for the clients under load. Their
// znodes are open to the SASL user only.
func TestRoundTripsSecured(t *testing.T) {
	needRoundTrips(t)
	dir := t.TempDir()
	jaas := certtest.Write(t, filepath.Join(dir, "jaas.conf"), []byte(quorumJAAS+clientJAAS))
	ca := certtest.NewAuthority(t, "members")
	trust := ca.File(t, dir, "ca.pem")
	key := ca.Issue(t, certtest.Leaf{Name: "member"}).File(t, dir, "member.pem")

	both := []string{
		"sslQuorum=true", "ssl.quorum.keyStore.location=" + key, "ssl.quorum.trustStore.location=" + trust,
		"ssl.keyStore.location=" + key, "ssl.trustStore.location=" + trust, "ssl.clientAuth=none",
	}
	theirs, ours := largeEnsembles(t,
		slices.Concat(both, quorumLogin, []string{"serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory"}),
		[]string{"JAVA_TOOL_OPTIONS=-Djava.security.auth.login.config=" + jaas},
		slices.Concat(both, []string{"java.security.auth.login.config=" + jaas}))

	roots := x509.NewCertPool()
	roots.AddCert(ca.Cert)
	roundTrips(t, theirs, ours, access{
		theirs: addSecurePorts(t, theirs), ours: addSecurePorts(t, ours),
		options: client.Options{TLS: &tls.Config{RootCAs: roots}, SASL: &client.SASL{Mechanism: "DIGEST-MD5", User: "bob", Password: "secret"}},
		acl:     []zk.ACL{{Perms: zk.PermAll, ID: zk.ID{Scheme: "sasl", ID: "bob"}}},
	}, 1)
}

// addSecurePorts gives each server a client port with TLS, and returns the connection string. The plain ports stay, for the
// test's own look at the servers.
func addSecurePorts(t *testing.T, e *ensemble.Ensemble) string {
	t.Helper()
	var addrs []string
	for _, s := range e.Servers {
		port, err := socktest.FreePort()
		if err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile(s.ConfigPath())
		if err == nil {
			err = os.WriteFile(s.ConfigPath(), fmt.Appendf(text, "secureClientPort=%d\nsecureClientPortAddress=%s\n", port, s.Host), 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
		addrs = append(addrs, fmt.Sprintf("%s:%d", s.Host, port))
	}
	return strings.Join(addrs, ",")
}
