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
)

func TestDoctorReportsListings(t *testing.T) {
	mux := http.NewServeMux()
	mux.Handle("/", httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: adminOf(t, 1, nil)}))
	mux.HandleFunc(adminserver.ListingsPath, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `[{"path":"/blocks","children":1500000,"bytes":78000000},{"path":"/log","children":90000,"bytes":1800000}]`)
	})
	leader := httptest.NewServer(mux)
	defer leader.Close()
	got := run(t.Context(), "", "cluster", "doctor", "--admin", leader.Listener.Addr().String())
	for _, want := range []string{`1500000 children of "/blocks" take about 74.4 MiB: above 65 MiB`, `"/log" take about 1.7 MiB: above 1 MiB`, "raise jute.maxbuffer"} {
		if got.code != 0 || !strings.Contains(got.out, want) {
			t.Errorf("%+v, want %q", got, want)
		}
	}
}
