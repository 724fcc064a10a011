package cliutil

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"gopherwood/internal/platform/adminhttp"
)

func TestPasswordsKeepTheirProtection(t *testing.T) {
	for _, c := range []struct {
		addrs, authorization string
		config               *tls.Config // from the environment
		want                 string
	}{
		{"a:1", "digest u:p", nil, "http://a:1"},
		{"a:1 localhost:2 [::1]:3", "digest u:p", &tls.Config{}, "https://a:1 http://localhost:2 http://[::1]:3"},
		{"a:1", adminhttp.NoCredentials, &tls.Config{}, "http://a:1"},
		{"a:1 http://b:2", "sasl u:p", nil, "https://a:1 http://b:2"},
		{"a:1 https://b:2", "digest u:p", nil, "https://a:1 https://b:2"},
	} {
		got := AdminURLs(strings.Fields(c.addrs), &ClientTLS{}, c.config, c.authorization)
		if strings.Join(got, " ") != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}

func TestAdminClientFollowsNoRedirect(t *testing.T) {
	s := httptest.NewServer(http.RedirectHandler("/elsewhere", http.StatusFound))
	defer s.Close()
	resp, err := AdminClient(nil).Get(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.Request.URL.Path == "/elsewhere" {
		t.Error("it has followed")
	}
}
