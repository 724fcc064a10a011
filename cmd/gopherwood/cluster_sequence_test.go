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
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/cliutil"
)

// The leader runs an older release, so the counters come from a follower.
func TestDoctorReportsSequences(t *testing.T) {
	for _, tc := range []struct {
		used int64
		code int
		want string
	}{
		{tree.SequenceHigh - 1, 0, "0 findings"},
		{tree.SequenceHigh, 0, `warning: ensemble: the sequence counter of "/q" is at 75%: after 536870912 more`},
		{tree.SequenceLimit, cliutil.ExitUnhealthy, "is exhausted: sequential creates under it fail\n    move the application"},
	} {
		mux := http.NewServeMux()
		mux.Handle("/", httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: adminOf(t, 2, nil)}))
		mux.HandleFunc(adminserver.SequencesPath, func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `[{"path":"/q","used":%d}]`, tc.used)
		})
		follower := httptest.NewServer(mux)
		t.Cleanup(follower.Close)
		leader := adminOf(t, 1, nil, adminserver.SequencesPath)
		got := run(t.Context(), "", "cluster", "doctor", "--admin", leader+","+follower.Listener.Addr().String())
		if got.code != tc.code || !strings.Contains(got.out, tc.want) {
			t.Errorf("counter %d: %+v, want %q", tc.used, got, tc.want)
		}
	}
}
