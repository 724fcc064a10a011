package doctor

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/server"
	"gopherwood/replica/admin"
)

func examine(all []Member) *Report { return Examine(context.Background(), Input{Members: all}) }

// portWith is an admin port with nothing to report, except that one route fails with a status.
func portWith(t *testing.T, path string, status int) Source {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == path {
			http.Error(w, "a new reason\x1b", status)
			return
		}
		fmt.Fprint(w, "null")
	}))
	t.Cleanup(s.Close)
	return Remote{&admin.Client{Addr: s.URL}}
}

func coordinator(from Source) Member {
	s := leader()
	s.Machine = fmt.Sprintf("%T", (*server.Server)(nil))
	return Member{Status: s, At: now, Source: from}
}

func TestCheckThatCannotRunIsAFinding(t *testing.T) {
	for _, r := range routesOf(checks()) {
		if r.ark {
			continue
		}
		for status, do := range map[int]string{404: "upgrade it", 403: "--auth", 500: "try again"} {
			want := Finding{"warning", 1, "could not run on it (" + r.subject + ")", do}
			if status == 500 && (r == readyRoute || r == resourcesRoute) {
				want.Level = "error"
			}
			m := coordinator(portWith(t, r.path, status))
			expect(t, fmt.Sprint(r.path, status), examine([]Member{m}), want)
			m.Status.Machine = "*main.store"
			expect(t, "another service", examine([]Member{m}))
		}
	}
}

func TestOneServerAnswersForTheEnsemble(t *testing.T) {
	old, upgraded := coordinator(portWith(t, listingsRoute.path, 404)), coordinator(portWith(t, "", 0))
	upgraded.Status.Server, upgraded.Status.Leads = 2, false
	expect(t, "an older leader", examine([]Member{upgraded, old}))
}

func TestReadinessGivesTheServersReason(t *testing.T) {
	m := coordinator(portWith(t, "/readyz", http.StatusServiceUnavailable))
	want := Finding{"error", 1, "it is not ready: a new reason\uFFFD", ""}
	expect(t, "asked", examine([]Member{m}), want)
	m.Source = Record(t.Context(), m.Source)
	expect(t, "recorded", examine([]Member{m}), want, Finding{Note, 1, "(sequences, log time, listings)", ""})
}

func TestNoRecoveryBesideAQuorum(t *testing.T) {
	cutOff := func(id uint16) Member {
		s := leader()
		s.Server, s.Leader, s.Leads = id, 0, false
		s.Members[1].Connected, s.Members[2].Connected = false, false
		return Member{Status: s, At: now}
	}
	forming := Member{Status: &admin.Status{Server: 3, Forming: "waiting for server 1"}}
	for name, all := range map[string][]Member{
		"one is cut off":  {coordinator(nil), cutOff(3)},
		"one is forming":  {coordinator(nil), forming},
		"all are cut off": {cutOff(1), cutOff(2), cutOff(3)},
	} {
		if r := examine(all); r.Healthy || strings.Contains(fmt.Sprint(r.Findings), "cluster recover") {
			t.Errorf("%s: %+v", name, r)
		}
	}
}

func TestFollowerWithABrokenLink(t *testing.T) {
	one, three := leader(), leader()
	one.QuorumConnected, one.Members[2].Connected = true, false
	three.Server, three.Leads, three.CommitWaitSeconds = 3, false, 30
	expect(t, "cut off", examine([]Member{{Status: one, At: now}, {Status: three, At: now}}),
		Finding{"error", 3, "it has seen no write committed for 30s", "its link to the leader"},
		Finding{"error", 3, "no connection to this voter", "it is running"},
		Finding{"warning", 0, "2 of 3 voters", ""})
}

func TestObserverBehindAFirewall(t *testing.T) {
	s := leader()
	s.Members = []admin.Member{s.Members[0], {Server: 2, Kind: "observer", Connected: true, Active: true, Match: 100}}
	all := []Member{{Status: s, At: now}, {Addr: "far", Cause: TimedOut}}
	expect(t, "current", examine(all), Finding{"warning", 0, "far was not examined", "on its host"})
	if examine(append(all, Member{Addr: "mistyped"})).Healthy {
		t.Error("one observer accounts for two addresses")
	}
	s.Members[1].Active = false
	expect(t, "silent", examine(all), Finding{"error", 0, "far does not respond", ""})
}

func TestCauseOf(t *testing.T) {
	hangUp := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	plain, secure := httptest.NewServer(hangUp), httptest.NewUnstartedServer(hangUp)
	defer plain.Close()
	farFuture := func() time.Time { return time.Now().AddDate(500, 0, 0) }
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.TLS = &tls.Config{ClientAuth: tls.VerifyClientCertIfGiven, Time: farFuture, MaxVersion: tls.VersionTLS12}
	secure.StartTLS()
	defer secure.Close()
	roots := secure.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs
	for _, c := range []struct {
		addr    string
		config  *tls.Config
		timeout time.Duration
		want    Cause
	}{
		{plain.URL, nil, time.Minute, HungUp},
		{plain.URL, nil, 0, TimedOut},
		{"https://" + plain.Listener.Addr().String(), nil, time.Minute, LacksTLS},
		{secure.Listener.Addr().String(), nil, time.Minute, NeedsTLS},
		{secure.URL, &tls.Config{RootCAs: roots, Time: farFuture}, time.Minute, CertificateExpired},
		{secure.URL, &tls.Config{RootCAs: roots, Certificates: secure.TLS.Certificates}, time.Minute, CertificateExpired},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
		client := admin.Client{Addr: c.addr, HTTP: &http.Client{Transport: &http.Transport{TLSClientConfig: c.config}}}
		if _, err := client.Status(ctx); CauseOf(err) != c.want {
			t.Errorf("%v: cause %d, want %d", err, CauseOf(err), c.want)
		}
		cancel()
	}
}
