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

	"gopherwood/replica/admin"
)

func examine(all []Member) *Report { return Examine(context.Background(), Input{Members: all}) }

func coordinator(from Source) Member {
	s := leader()
	return Member{Status: s, At: now, Source: from}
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

// The leader counts an observer as active for an election timeout after its connection has closed.
func TestObserverThatHasJustStopped(t *testing.T) {
	s := leader()
	s.Members = []admin.Member{s.Members[0], {Server: 2, Kind: "observer", Active: true, Match: 100}}
	gone := Finding{"error", 2, "no connection to this observer", "start it"}
	listed := []Member{{Status: s, At: now}, {Addr: "far"}}
	expect(t, "listed", examine(listed), Finding{"error", 0, "far does not respond", ""}, gone)
	in := Input{Members: listed[:1], Missing: map[uint16]string{2: "refused"}}
	expect(t, "not listed", Examine(t.Context(), in), gone, Finding{"error", 2, "no server that was asked hears", ""})
}

func TestTimeLeftToWait(t *testing.T) {
	for left, want := range map[float64]string{
		0: "wait", 0.4: "wait", 1.2: "wait about 1 more second", 6: "wait about 6 more seconds",
	} {
		s := leader()
		s.Phase, s.LeftSeconds = "replaying the log", left
		if got := examine([]Member{{Status: s, At: now}}).Findings; len(got) != 1 || got[0].Do != want {
			t.Errorf("%v s left: %+v, want %q", left, got, want)
		}
	}
}
