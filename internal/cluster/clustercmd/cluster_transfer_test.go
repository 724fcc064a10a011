package clustercmd

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	"gopherwood/internal/platform/cliutil"
	"gopherwood/replica/admin"
)

func TestTransferTimeout(t *testing.T) {
	const (
		doctor = `; run "gopherwood cluster doctor" to find a slow disk or link, and retry`
		slow   = " timed out (server 2 has disk latency 12.5s and round trip 3ms)" + doctor
		longer = " with a longer --timeout"
	)
	status := admin.Status{Server: 1, Leader: 1, Leads: true, Members: []admin.Member{
		{Server: 1, Kind: "voter", Measured: true, DiskSeconds: 0.004},
		{Server: 2, Kind: "voter", Measured: true, DiskSeconds: 12.5, RoundTripSeconds: 0.003},
		{Server: 3, Kind: "voter"},
	}}
	for name, tc := range map[string]struct {
		args   []string
		answer *admin.Error // nil: none comes
		code   int
		want   string
	}{
		"slow disk":    {[]string{"2"}, nil, cliutil.ExitNoServer, "leadership transfer to server 2" + slow + longer},
		"any server":   {nil, nil, cliutil.ExitNoServer, "leadership transfer" + slow + longer},
		"not measured": {[]string{"3"}, nil, cliutil.ExitNoServer, "leadership transfer to server 3 timed out" + doctor + longer},
		"leader's timeout": {[]string{"2"}, &admin.Error{Status: http.StatusServiceUnavailable, Text: context.DeadlineExceeded.Error()}, cliutil.ExitNoServer,
			"leadership transfer to server 2" + slow + "; a longer --timeout does not help, because the leader stopped waiting first"},
		"refused": {[]string{"2"}, &admin.Error{Status: http.StatusConflict, Text: "not a voter"}, cliutil.ExitRefused, "not a voter"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			leader := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
				switch {
				case req.Method == http.MethodGet:
					_ = json.NewEncoder(w).Encode(status)
				case tc.answer == nil:
					<-req.Context().Done()
				default:
					w.WriteHeader(tc.answer.Status)
					_ = json.NewEncoder(w).Encode(tc.answer)
				}
			}))
			defer leader.Close()
			cmd := (&Client{}).transfer()
			cmd.SilenceErrors, cmd.SilenceUsage = true, true
			cmd.SetArgs(append(tc.args, "--timeout=1s", "--admin="+leader.Listener.Addr().String()))
			err := cmd.ExecuteContext(t.Context())
			if code := cliutil.ExitCode(err); code != tc.code || cliutil.Explain(err) != tc.want {
				t.Errorf("exit code %d: %v\nwant %d: %s", code, err, tc.code, tc.want)
			}
		})
	}
}
