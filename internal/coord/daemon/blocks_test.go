package daemon

import (
	"errors"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"gopherwood/client"
	"gopherwood/internal/coord/admission"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

// wantStatus sends a request, and returns the answer.
func (r *rig) wantStatus(want int, who caller, request, body string) string {
	r.t.Helper()
	status, text := r.request(who, request, body)
	if status != want {
		r.t.Fatalf("%s answers %+v with %d, want %d: %.200s", request, who, status, want, text)
	}
	return text
}

// isAdmitted reports whether a caller can read through the client port.
func (r *rig) isAdmitted(who caller) bool {
	c, err := r.connect(who)
	if err == nil {
		defer c.Close()
		_, _, err = c.Get(r.t.Context(), "/")
	}
	return err == nil
}

// A block ends its clients' sessions, closes every entrance to them, outlasts a restart, and spares the others.
func TestBlocks(t *testing.T) {
	plain := func(*rig, *Config) {}
	keepFailedSASL := func(r *rig, c *Config) {
		requireSASL(r, c)
		c.Server.Security.Enforce, c.Server.Security.KeepFailedSASL = nil, true
	}
	for name, c := range map[string]struct {
		configure func(*rig, *Config)
		who       string
	}{
		"address":        {plain, "ip:192.0.2.7"},
		"mapped address": {plain, "ip:::ffff:192.0.2.7"},
		"network":        {plain, "ip:192.0.2.99/24"},
		"any scheme":     {plain, "user:games"},
		"digest":         {plain, "digest:games"},
		"SASL":           {requireSASL, "sasl:games"},
		"optional SASL":  {keepFailedSASL, "sasl:games"},
		"certificate":    {requireCertificates, "x509:CN=games"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, neighbor := newRig(t, c.configure), caller{name: owner.name}
			watcher, err := r.connect(neighbor)
			r.must(nil, err)
			blocked, err := r.connect(otherTeam)
			r.must(nil, err)
			r.must(blocked.Create(t.Context(), "/held", nil, client.CreateOptions{Mode: zk.ModeEphemeral}))
			entrances := []string{
				"GET /history" + wholeTree, "GET /names", "GET /replica/backup", "GET /commands/snapshot",
			}
			for _, request := range entrances {
				poll.NoError(t, request+" is served", func() error {
					status, text := r.request(otherTeam, request, "")
					return poll.Expect(status == http.StatusOK, "%d, %.100q", status, text)
				})
			}

			route := " /blocks?who=" + url.QueryEscape(c.who)
			r.wantStatus(http.StatusOK, hostRoot, "POST"+route, "")
			poll.Until(t, "the blocked session has ended", func() bool {
				_, exists, err := watcher.Exists(t.Context(), "/held")
				return err == nil && !exists
			})
			_ = blocked.Close()
			for range 2 {
				if r.isAdmitted(otherTeam) || !r.isAdmitted(neighbor) {
					t.Fatal("the block admits its client, or refuses another")
				}
				for _, request := range entrances {
					status, text := r.request(otherTeam, request, "")
					if status/100 != 4 || !strings.Contains(text, "blocked") {
						t.Errorf("%s: %d, %.100q", request, status, text)
					}
				}
				if _, text := r.request(otherTeam, "GET /ui/tree?path=/", ""); !strings.Contains(text, "blocked") {
					t.Errorf("the console: %.100q", text)
				}
				r.restart()
			}
			r.wantStatus(http.StatusOK, hostRoot, "DELETE"+route, "")
			if !r.isAdmitted(otherTeam) {
				t.Error("the client is still blocked")
			}
		})
	}
}

// restart stops the server, and starts it from a snapshot.
func (r *rig) restart() {
	r.wantStatus(http.StatusOK, hostRoot, "POST /replica/snapshot", "")
	r.must(nil, r.daemon.Close())
	var err error
	r.daemon, err = Start(r.t.Context(), r.cfg)
	r.must(nil, err)
	poll.Until(r.t, "the server serves", r.daemon.Server().IsServing)
}

func TestOnlyOperatorsChangeBlocks(t *testing.T) {
	r := newRig(t, func(*rig, *Config) {})
	r.wantStatus(http.StatusOK, operator, "POST /blocks?who=user:intruder", "")
	c, err := r.connect(otherTeam)
	r.must(nil, err)
	_, created := c.Create(t.Context(), admission.Selector("user:billing").BlockPath(), nil, client.CreateOptions{})
	deleted := c.Delete(t.Context(), admission.Selector("user:intruder").BlockPath(), client.AnyVersion)
	if !errors.Is(created, zk.ErrNoAuth) || !errors.Is(deleted, zk.ErrNoAuth) {
		t.Errorf("an ordinary client creates a block: %v, and deletes one: %v", created, deleted)
	}
	r.wantStatus(http.StatusForbidden, otherTeam, "POST /blocks?who=user:billing", "")
	r.wantStatus(http.StatusForbidden, otherTeam, "DELETE /blocks?who=user:intruder", "")
	for _, who := range []string{"", "billing", "user:", "world:anyone", "ip:192.0.2", "digest:billing:hash"} {
		r.wantStatus(http.StatusBadRequest, operator, "POST /blocks?who="+who, "")
	}
	if text := r.wantStatus(http.StatusOK, operator, "GET /blocks", ""); strings.Count(text, ":") != 1 ||
		!strings.Contains(text, "user:intruder") {
		t.Errorf("the blocks are %s", text)
	}

	// An operator who has blocked its own address has a way back.
	r.wantStatus(http.StatusOK, operator, "POST /blocks?who=ip:0.0.0.0/0", "")
	r.wantStatus(http.StatusOK, operator, "DELETE /blocks?who=ip:0.0.0.0/0", "")
}

func TestShedConnections(t *testing.T) {
	r := newRig(t, func(*rig, *Config) {})
	var clients []*client.Client
	for range 4 {
		c, err := r.connect(owner)
		r.must(nil, err)
		r.must(c.Create(t.Context(), "/n-", nil, client.CreateOptions{Mode: zk.ModeEphemeralSequential}))
		clients = append(clients, c)
	}
	const request = "POST /commands/shed_connections"
	for _, body := range []string{"", "{}", `{"percentage": -1}`, `{"percentage": 101}`, `{"percentage": "half"}`} {
		r.wantStatus(http.StatusBadRequest, operator, request, body)
	}
	accepted := func() map[string]bool {
		all := map[string]bool{}
		for _, c := range r.daemon.Server().Connections() {
			all[c.Accepted.String()] = true
		}
		return all
	}
	before := accepted()
	text := r.wantStatus(http.StatusOK, operator, request, `{"percentage": 50}`)
	if !strings.Contains(strings.ReplaceAll(text, " ", ""), `"connections_shed":2`) {
		t.Errorf("%s", text)
	}
	poll.Until(t, "two clients have new connections", func() bool {
		now, kept := accepted(), 0
		for at := range now {
			if before[at] {
				kept++
			}
		}
		return len(now) == 4 && kept == 2
	})
	for _, c := range clients {
		poll.NoError(t, "the session has kept its znode", func() error {
			owned, err := c.Ephemerals(t.Context(), "/")
			return poll.Expect(len(owned) == 1, "%q, %v", owned, err)
		})
	}
}
