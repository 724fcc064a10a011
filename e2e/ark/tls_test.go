package ark

import (
	"net/http"
	"strings"
	"testing"

	"gopherwood/ark"
	"gopherwood/internal/platform/certs/certtest"
)

// TestTLS: all connections are TLS, and everybody shows a certificate.
func TestTLS(t *testing.T) {
	need(t)
	s := newShell(t)
	ours, theirs := certtest.NewAuthority(t, "ours"), certtest.NewAuthority(t, "theirs")
	ca := ours.File(t, s.dir, "ca.pem")
	cert, key := ours.Issue(t, certtest.Leaf{Name: "everybody"}).Files(t, s.dir, "everybody")
	f := newFleet(t, 3, "--tls-cert", cert, "--tls-key", key, "--tls-ca", ca)
	f.tls = ark.TLS{CertFile: cert, KeyFile: key, CAFile: ca}
	f.start()

	data := make([]byte, 5<<20)
	fill(data, 1, 1, 0)
	s.write("file", data)
	s.env = []string{"GOPHERWOOD_ARK=" + f.Connect()}
	with := []string{"--tls-cert", cert, "--tls-key", key, "--tls-ca", ca}
	s.ok(append([]string{"put", "file", "/file"}, with...)...)
	s.ok(append([]string{"get", "/file", "back"}, with...)...)
	s.same("file", "back")

	one := f.Servers[0]
	admin := strings.TrimPrefix(one.AdminURL(), "http://")
	f.awaitHTTP(one, "/readyz", http.StatusOK)
	f.awaitHTTP(one, "/metrics", http.StatusForbidden)
	s.cluster(5, "connect with HTTPS", "backup", "backup", "--admin", admin)
	s.cluster(8, "certificate", "backup", "backup", "--admin", admin, "--tls-ca", ca)
	s.cluster(0, "", append([]string{"backup", "backup", "--admin", admin}, with...)...)
	s.cluster(0, "healthy", append([]string{"doctor", "--admin", admin}, with...)...)

	stranger, itsKey := theirs.Issue(t, certtest.Leaf{Name: "stranger"}).Files(t, s.dir, "stranger")
	s.refused(8, "the server may require TLS", "cat", "/file", "--timeout", "1s")
	s.refused(8, "does not trust the certificate presented to it", "cat", "/file", "--timeout", "1s", "--tls-cert", stranger, "--tls-key", itsKey, "--tls-ca", ca)
	s.refused(8, "it is not signed by a CA in the trust store (CN=everybody)", "cat", "/file", "--timeout", "1s", "--tls-cert", cert, "--tls-key", key, "--tls-ca", theirs.File(t, s.dir, "other.pem"))
	s.refused(2, "TLS needs both --tls-cert and --tls-ca", "cat", "/file", "--tls-cert", cert)
}
