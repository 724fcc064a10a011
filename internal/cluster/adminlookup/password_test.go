package adminlookup

import (
	"context"
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"gopherwood/replica/admin"
)

// A SASL password needs TLS on another host, although the client port has none.
func TestPlainPortIsRefusedForAProtectedPassword(t *testing.T) {
	status, _ := json.Marshal(admin.Status{RaftID: "1", Ensemble: "1"})
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(status) }))
	defer s.Close()
	dial := func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("tcp", s.Listener.Addr().String())
	}
	o := Options{NeedTLS: true, HTTP: &http.Client{Transport: &http.Transport{DialContext: dial}}, Timeout: time.Minute}
	if _, _, err := o.eitherScheme(t.Context(), "a.example:8080"); err == nil || !strings.Contains(err.Error(), "http://") {
		t.Errorf("another host: %v", err)
	}
	if _, _, err := o.eitherScheme(t.Context(), "localhost:8080"); err != nil {
		t.Errorf("this host: %v", err)
	}
}
