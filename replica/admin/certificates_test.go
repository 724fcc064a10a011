package admin

import (
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"testing"

	"gopherwood/internal/platform/certs/certtest"
	"gopherwood/replica"
)

func TestCertificateMetric(t *testing.T) {
	dir, ca := t.TempDir(), certtest.NewAuthority(t, "CA")
	own := ca.Issue(t, certtest.Leaf{Name: "own"})
	files := &replica.TLS{CertFile: own.File(t, dir, "own.pem"), CAFile: ca.File(t, dir, "ca.crt")}
	r, err := replica.Start(replica.Config{Dir: t.TempDir(), ServerID: 1, Peers: ports(t, 2), TLS: files, Logger: quiet()}, &tally{})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	w := httptest.NewRecorder()
	Handler(r, Options{Logger: quiet(), Authorize: func(*http.Request) error { return nil }}).ServeHTTP(w, httptest.NewRequest("GET", Prefix+"metrics", nil))
	for kind, c := range map[string]*x509.Certificate{"certificate": own.Cert, "ca": ca.Cert} {
		want := fmt.Sprintf(`use="members",kind=%q,subject=%q,serial="%x"} %d`+"\n", kind, c.Subject, c.SerialNumber, c.NotAfter.Unix())
		if !regexp.MustCompile(`tls_certificate_expiry_timestamp_seconds\{.*` + regexp.QuoteMeta(want)).MatchString(w.Body.String()) {
			t.Errorf("no %s in\n%s", want, w.Body)
		}
	}
}
