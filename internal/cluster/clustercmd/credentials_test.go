package clustercmd

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"gopherwood/internal/cluster/adminlookup"
)

func TestCredentialsForAFoundMember(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	found := &adminlookup.Ensemble{Ports: []adminlookup.Port{{Server: 2, URL: server.URL}}}
	for auth, want := range map[string]string{"digest:bob:secret": "digest bob:secret", "sasl:bob:secret": ""} {
		c := &Client{auth: auth, addrs: server.URL}
		listed, err := c.askEach(t.Context()) // a transport gets a TLS configuration with its first request
		if err != nil {
			t.Fatal(err)
		}
		if a, _ := c.askFound(t.Context(), found, 2, listed[0].Client); a.Client.Authorization != want {
			t.Errorf("%s is sent as %q without TLS, want %q", auth, a.Client.Authorization, want)
		}
	}
}
