package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/platform/cliutil"
)

func TestDoctorReportsLogTime(t *testing.T) {
	mux := http.NewServeMux()
	mux.Handle("/", httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: adminOf(t, 2, nil)}))
	mux.HandleFunc(adminserver.LogTimePath, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"ahead_ms":7200000}`) })
	follower := httptest.NewServer(mux)
	t.Cleanup(follower.Close)
	leader := adminOf(t, 1, nil, adminserver.LogTimePath)
	got := run(t.Context(), "", "cluster", "doctor", "--admin", leader+","+follower.Listener.Addr().String())
	if got.code != cliutil.ExitUnhealthy || !strings.Contains(got.out, "the log's time is 2h0m0s ahead of the clock") {
		t.Errorf("%+v", got)
	}
}
