package admincmd

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"gopherwood/client"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/server/servertest"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/test/poll"
	public "gopherwood/replica"
	"gopherwood/replica/admin"
	"gopherwood/zk"
)

func TestEndSession(t *testing.T) {
	t.Setenv(cliutil.AuthVariable, "")
	quiet := slog.New(slog.DiscardHandler)
	operators := map[*servertest.Member]*adminserver.Operator{}
	e := servertest.Start(t, servertest.Options{
		Servers: 3,
		Config:  func(c *server.Config) { c.LocalSessions, c.LocalUpgrade = true, true },
		Made:    func(m *servertest.Member) { operators[m] = adminserver.New(adminserver.Config{Log: quiet}, m.Server) },
	})
	// port serves a member's admin port. Requests to it seem to come from the address from, unless that is empty.
	port := func(m *servertest.Member, from string) string {
		o, mux := operators[m], http.NewServeMux()
		mux.Handle("/", o.Handler())
		mux.Handle(admin.Prefix, admin.Handler((*public.Replica)(m.Replica), admin.Options{Logger: quiet}))
		guarded := adminserver.Guard(o, mux)
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if from != "" {
				r.RemoteAddr = from
			}
			guarded.ServeHTTP(w, r)
		}))
		t.Cleanup(s.Close)
		return s.Listener.Addr().String()
	}
	end := func(id string, code int, want string, admins ...string) {
		t.Helper()
		var out strings.Builder
		cmd := newEndSessionCmd()
		cmd.SilenceErrors, cmd.SilenceUsage = true, true
		cmd.SetOut(&out)
		cmd.SetArgs(append(strings.Fields(id), "--admin="+strings.Join(admins, ",")))
		err := cmd.ExecuteContext(t.Context())
		if err != nil {
			out.WriteString(cliutil.Explain(err))
		}
		if got := cliutil.ExitCode(err); got != code || !strings.Contains(out.String(), want) {
			t.Fatalf("end-session %s: exit code %d, %q; want %d, %q", id, got, &out, code, want)
		}
	}
	idOf := func(c *client.Client) string { return fmt.Sprintf("%#x", uint64(c.SessionID())) }
	expired := func(c *client.Client) {
		t.Helper()
		poll.Until(t, "the client is told", func() bool { return c.Err() != nil })
		if !errors.Is(c.Err(), zk.ErrSessionExpired) {
			t.Errorf("the client has ended with %v", c.Err())
		}
	}
	leader, follower := e.Which("leader"), e.Which("follower")
	atLeader, atFollower := port(leader, ""), port(follower, "")
	bystander := e.Client(leader, client.Options{})
	e.Create(bystander, "/stays", "", zk.ModeEphemeral)
	exists := func(path string) bool {
		t.Helper()
		synced := bystander.Sync(t.Context(), path)
		_, ok, err := bystander.Exists(t.Context(), path)
		if err = errors.Join(synced, err); err != nil {
			t.Fatal(err)
		}
		return ok
	}

	for _, c := range []struct {
		at      *servertest.Member
		through string
	}{{follower, atLeader}, {leader, atFollower}, {follower, atFollower}} {
		owner := e.Client(c.at, client.Options{})
		e.Create(owner, "/lock", "", zk.ModeEphemeral)
		id := idOf(owner)
		end(id+" --dry-run", 0, "would end session "+id, c.through)
		end(id, 0, "session "+id+" has ended\n", c.through)
		if exists("/lock") {
			t.Fatal("the ephemeral znode is still there")
		}
		expired(owner)
		end(id, cliutil.ExitNoNode, "there is no session "+id, atLeader, atFollower)
		end(id+" --dry-run", cliutil.ExitNoNode, "there is no session "+id, atLeader)
	}

	local := e.Client(follower, client.Options{})
	end(idOf(local), cliutil.ExitNoNode, "there is no session", atLeader)
	end(idOf(local)+" --dry-run", 0, "would end", atLeader, atFollower)
	end(idOf(local), 0, "has ended", atLeader, atFollower)
	expired(local)

	end("0xnone", cliutil.ExitUsage, "is not a session ID", atLeader)
	end(idOf(bystander), cliutil.ExitNoAuth, "must authenticate", port(leader, "192.0.2.7:4711"))
	end(idOf(bystander)+" --dry-run", cliutil.ExitNoAuth, "must authenticate", port(leader, "192.0.2.7:4711"))
	r, w := httptest.NewRequest("POST", adminserver.EndSessionPath+"?id="+idOf(bystander), nil), httptest.NewRecorder()
	if operators[leader].Handler().ServeHTTP(w, r); w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), admin.Header+" is missing") {
		t.Errorf("without the header: %d %s", w.Code, w.Body)
	}
	if !exists("/stays") {
		t.Error("another session has ended")
	}
}
