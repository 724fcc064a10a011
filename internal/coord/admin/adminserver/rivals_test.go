package adminserver

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/server/servertest"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/vfs"
)

// old is an old server of ZooKeeper's: a port that answers srvr.
type old struct {
	net.Listener
	says atomic.Value // string; "" hangs up without a word
	then atomic.Value // string; if not "", it replaces says after the next answer
}

func startOld(t *testing.T, says string) *old {
	z := &old{Listener: servertest.Listen(t)}
	z.says.Store(says)
	t.Cleanup(func() { z.Close() })
	go func() {
		for {
			nc, err := z.Accept()
			if err != nil {
				return
			}
			if _, err := io.ReadFull(nc, make([]byte, len("srvr"))); err == nil {
				_, _ = io.WriteString(nc, z.says.Load().(string))
				if then, _ := z.then.Swap("").(string); then != "" {
					z.says.Store(then)
				}
			}
			nc.Close()
		}
	}()
	return z
}

const srvrText = "Zookeeper version: %s, built on 2025-01-01 00:00 UTC\nZxid: 0x1\nMode: %s\nNode count: 5\n"

// TestRivals: an old server that leads again is an error in the log, once, and shown until it ends.
func TestRivals(t *testing.T) {
	var log bytes.Buffer // the handler guards it, and the test reads it when nobody looks for rivals
	r := newRig(t, 3, func(_ *server.Config, c *Config) { c.Log = slog.New(slog.NewTextHandler(&log, nil)) })
	z := startOld(t, fmt.Sprintf(srvrText, "3.9.5-1", "observer"))
	_, port, _ := net.SplitHostPort(z.Addr().String())
	leader := r.takeOver(fmt.Sprintf(oldServers, port))
	const metric = `standby_rival{key="1"}`
	z.says.Store(fmt.Sprintf(srvrText, "3.9.5-1", "leader"))
	z.then.Store(fmt.Sprintf(srvrText, "3.9.5-1", "observer"))
	if leader.op.lookForRivals(t.Context()); r.metric(leader, metric) != 0 {
		t.Error("the leader that has just handed over is a rival")
	}
	for _, step := range []struct{ version, mode, log string }{
		{"3.9.5-1", "observer", ""},
		{"3.9.5-1", "leader", "level=ERROR"},
		{"3.9.5-1", "leader", ""},
		{"3.9.5-1", "standalone", "level=ERROR"},
		{"3.9.5-1", "follower", "is no longer a leader"},
		{"3.9.5-gopherwood-1.0", "leader", ""},
		{"3.4.14-1", "standalone", "level=ERROR"},
	} {
		z.says.Store(fmt.Sprintf(srvrText, step.version, step.mode))
		log.Reset()
		leader.op.lookForRivals(t.Context())
		if got := log.String(); !strings.Contains(got, step.log) || step.log == "" && got != "" {
			t.Errorf("%+v: the log has %q", step, got)
		}
		leads := !strings.Contains(step.version, "gopherwood") && (step.mode == "leader" || step.mode == "standalone")
		if got := r.metric(leader, metric); got != float64(boolean(leads)) {
			t.Errorf("%+v: the metric is %v", step, got)
		}
		if got := leader.get("/migration"); strings.Contains(got, `"rivals":[{"id":1,"address":"`+z.Addr().String()+`","mode":"`+step.mode+`"}]`) != leads {
			t.Errorf("%+v: %s", step, got)
		}
	}
	var silent rivals
	for i := 1; i <= rivalSilences; i++ {
		silent.note(member.Line{ID: 1}, "", os.ErrDeadlineExceeded)
	}
	leader.op.rivals.asked[1] = silent.asked[1]
	if m := leader.op.Migration(); len(m.Unwatched) != 1 || len(m.Rivals) != 0 {
		t.Errorf("after timeouts, unwatched: %v, rivals: %v", m.Unwatched, m.Rivals)
	}
	other := r.follower()
	if other.op.lookForRivals(t.Context()); strings.Contains(other.get("/metrics"), "standby_rival") {
		t.Error("a server that does not lead has asked")
	}
	_ = z.Close() // as good as stopped: the port refuses
	if leader.op.lookForRivals(t.Context()); r.metric(leader, metric) != 0 {
		t.Error("one that is stopped still leads")
	}
	if err := leader.srv.Migration().EndStandby(); err != nil {
		t.Fatal(err)
	}
	if leader.op.lookForRivals(t.Context()); len(leader.op.rivals.asked) == 0 {
		t.Error("it looks for no rivals after finish")
	}
	if m := leader.op.Migration(); m.Servers != "" || !strings.Contains(m.Former, port) {
		t.Errorf("after finish the old servers are %q, and were %q", m.Servers, m.Former)
	}
}

// TestOldServersRecord: after finish the old servers are watched across restarts, for a bounded time, or until the file is deleted.
func TestOldServersRecord(t *testing.T) {
	dir, now := t.TempDir(), time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	after := func(servers string, passed time.Duration) string {
		r := &oldServersRecord{fs: vfs.OS(), dir: dir} // as after a restart
		if err := r.update(servers, now.Add(passed)); err != nil {
			t.Fatal(err)
		}
		return r.servers()
	}
	got := []string{after("", 0), after("a", 0), after("", time.Hour), after("", rivalWatch), after("", rivalWatch+2*time.Hour), after("", 0), after("b", 0)}
	if err := os.Remove(filepath.Join(dir, OldServersFile)); err != nil {
		t.Fatal(err)
	}
	if got, want := append(got, after("", 0)), []string{"", "a", "a", "a", "", "", "b", ""}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestSilentRival: one that is too busy to answer still leads, for a while.
func TestSilentRival(t *testing.T) {
	var r rivals
	l := member.Line{ID: 1, Host: "127.0.0.1", ClientPort: 1}
	r.note(l, "leader", nil)
	for i := range rivalSilences {
		want := "leader"
		if i == rivalSilences-1 {
			want = ""
		}
		if _, is := r.note(l, "", io.ErrUnexpectedEOF); is != want {
			t.Errorf("after %d silences: %q", i+1, is)
		}
	}
}
