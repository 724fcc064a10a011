package archive

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/coord/history/historywire"
	"gopherwood/internal/platform/adminhttp"
	"gopherwood/replica/admin"
)

// mockMember answers its status, with a clock that is an hour ahead, and refuses every export with code.
func mockMember(t *testing.T, machine string, code historywire.Code) *admin.Client {
	mux := http.NewServeMux()
	mux.HandleFunc("/replica/status", func(w http.ResponseWriter, _ *http.Request) {
		status := admin.Status{Server: 1, Ensemble: "abc1", Machine: machine, ClockMs: time.Now().Add(time.Hour).UnixMilli()}
		adminhttp.WriteJSON(w, http.StatusOK, status)
	})
	if code != historywire.CodeUnsupported {
		mux.HandleFunc(historywire.PathExport, func(w http.ResponseWriter, _ *http.Request) {
			historywire.WriteError(w, &historywire.Error{Code: code, Text: string(code), Ensemble: ensembleName(0xabc1), Zxid: 7})
		})
	}
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return &admin.Client{Addr: s.URL, HTTP: s.Client()}
}

func newMockRemote(t *testing.T, machine string, codes ...historywire.Code) *Remote {
	var members []*admin.Client
	for _, code := range codes {
		members = append(members, mockMember(t, machine, code))
	}
	r := NewRemote(members, time.Minute)
	t.Cleanup(r.Close)
	return r
}

func TestRemoteExplainsRefusals(t *testing.T) {
	for want, r := range map[string]*Remote{
		`*main.kv, which keeps no history`: newMockRemote(t, "*main.kv", historywire.CodeUnsupported),
		"upgrade the servers":              newMockRemote(t, coordinator, historywire.CodeUnsupported),
		"--history":                        newMockRemote(t, coordinator, historywire.CodeOff),
		"refuses to export":                newMockRemote(t, coordinator, historywire.CodeForbidden),
	} {
		if err := r.Check(t.Context()); !isRefusal(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want a refusal with %q", err, want)
		}
	}
	if err := newMockRemote(t, coordinator, historywire.CodeUnavailable).Check(t.Context()); err == nil || isRefusal(err) {
		t.Errorf("without a quorum: %v, want a failure that is retried", err)
	}
}

// TestRemoteBarrier also covers an ensemble ID with leading zeros, which a member's status leaves out.
func TestRemoteBarrier(t *testing.T) {
	r := newMockRemote(t, coordinator, historywire.CodeAhead)
	before := time.Now()
	must(t, r.Check(t.Context()))
	p, err := r.Barrier(t.Context())
	if at := time.UnixMilli(p.TimeMs + 1).Add(-time.Hour); err != nil || p.Ensemble != "000000000000abc1" || p.Zxid != 7 || at.Before(before) {
		t.Errorf("%+v, %v; want zxid 7, at a time on the member's clock", p, err)
	}
}
