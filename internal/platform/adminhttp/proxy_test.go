package adminhttp

import (
	"net/http/httptest"
	"testing"
)

func TestProxyGetsNoPasswordInTheClear(t *testing.T) {
	t.Setenv("HTTP_PROXY", "http://proxy.example:3128")
	t.Setenv("HTTPS_PROXY", "http://proxy.example:3128")
	t.Setenv("NO_PROXY", "nothing.example")
	for _, c := range []struct {
		url, authorization string
		proxied            bool
	}{
		{"http://a.example", NoCredentials, true},
		{"http://a.example", "digest u:p", false},
		{"https://a.example", "digest u:p", true},
	} {
		r := httptest.NewRequest("GET", c.url, nil)
		r.Header.Set("Authorization", c.authorization)
		if proxy, err := Proxy(r); err != nil || (proxy != nil) != c.proxied {
			t.Errorf("%+v: %v, %v", c, proxy, err)
		}
	}
}
