package migrate

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/platform/test/poll"
)

// janitor stops and starts ZooKeepers for commands that only know their numbers.
type janitor struct {
	e   *ensemble.Ensemble
	dir string

	before func(*ensemble.Server) error // a start; nil: nothing
}

func newJanitor(t *testing.T, e *ensemble.Ensemble) *janitor {
	j := &janitor{e: e, dir: t.TempDir()}
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			for _, s := range e.Servers {
				j.serve("stop", s, func() error { s.Kill(); return nil })
				j.serve("start", s, func() error {
					if j.before != nil {
						if err := j.before(s); err != nil {
							return err
						}
					}
					return s.Start()
				})
			}
			time.Sleep(5 * time.Millisecond)
		}
	}()
	t.Cleanup(func() { stop(); <-done })
	return j
}

// serve does what a command has asked for by a file, and takes the file away.
func (j *janitor) serve(what string, s *ensemble.Server, do func() error) {
	file := filepath.Join(j.dir, what+strconv.Itoa(s.ID))
	if _, err := os.Stat(file); err == nil && do() == nil {
		_ = os.Remove(file) // the command waits for it
	}
}

// command is what stops or starts the server that its environment names.
func (j *janitor) command(what string) string {
	return fmt.Sprintf(`f="%s/%s$ZK_ID"; touch "$f"; while [ -e "$f" ]; do sleep 0.005; done`, j.dir, what)
}

// admins are the admin ports of an ensemble.
func admins(e *ensemble.Ensemble) string {
	var all []string
	for _, s := range e.Servers {
		all = append(all, fmt.Sprintf("%s:%d", s.Host, s.AdminPort))
	}
	return strings.Join(all, ",")
}

// moveStatus is what "migrate status" says.
func moveStatus(t *testing.T, ours *ensemble.Ensemble) (s adminserver.Migration) {
	t.Helper()
	binary, err := ensemble.Binary(ensemble.Gopherwood)
	if err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command(binary, "migrate", "status", "--json", "--admin", admins(ours)).Output()
	if err != nil {
		return s // nobody answers yet
	}
	if err := json.Unmarshal(out, &s); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return s
}

// statusPoll paces the calls of moveStatus.
var statusPoll = poll.Options{Interval: 100 * time.Millisecond}

// followed waits until Gopherwoods follow a ZooKeeper.
func followed(t *testing.T, ours *ensemble.Ensemble) {
	t.Helper()
	statusPoll.NoError(t, "the ensemble follows ZooKeeper", func() error {
		s := moveStatus(t, ours)
		return poll.Expect(s.Follows, "%+v", s)
	})
}

// TestSwitch takes over from ZooKeepers by stopping them, under clients that write, hold sessions and watch, and goes back.
func TestSwitch(t *testing.T) {
	need(t)
	for round := range rounds() {
		version := versions[(len(versions)-1-round%len(versions)+len(versions))%len(versions)]
		t.Run(fmt.Sprintf("%d with %s", round, version), func(t *testing.T) {
			testSwitch(t, version, ensemble.Start(t, options(version, 3)))
		})
	}
}

// rounds is how often the tests repeat what may go wrong in a moment.
func rounds() int {
	if n, err := strconv.Atoi(os.Getenv("GOPHERWOOD_E2E_ROUNDS")); err == nil && n > 0 {
		return n
	}
	return 1
}

// TestSwitchAlone takes over from a ZooKeeper that is alone: killed, it takes along what it had acknowledged and not sent.
func TestSwitchAlone(t *testing.T) {
	need(t)
	for _, version := range []string{"3.5.10", "3.9.5"} {
		t.Run(version, func(t *testing.T) {
			theirs := ensemble.New(t, options(version, 1))
			s := theirs.Servers[0]
			config := filepath.Join(s.Dir, "zoo.cfg")
			text, err := os.ReadFile(config)
			if err == nil {
				err = os.WriteFile(config, fmt.Appendf(text, "standaloneEnabled=false\nserver.1=%s\n", s.Line("participant")), 0o644)
			}
			if err == nil {
				err = os.WriteFile(filepath.Join(s.DataDir(), "myid"), []byte("1\n"), 0o644)
			}
			if err == nil {
				err = theirs.StartAll()
			}
			if err != nil {
				t.Fatal(err)
			}
			testSwitch(t, version, theirs, "--log", s.DataDir())
		})
	}
}

// testSwitch moves clients that are with an ensemble and with us, and takes over; args are more of the switch.
func testSwitch(t *testing.T, version string, theirs *ensemble.Ensemble, args ...string) {
	ours := followers(t, theirs, 3)
	followed(t, ours)
	g := group{servers: bothEnsembles(theirs, ours)}
	g.tell(t, "at ZooKeeper")
	g.clients = survivors(t, g.servers, watched)
	writers := startWriters(t, g.servers)
	g.stay(t, "still at ZooKeeper")

	j := newJanitor(t, theirs)
	run(t, append([]string{"migrate", "switch", "--by-stopping", "--admin", admins(ours), "--stop-command", j.command("stop"), "--start-command", j.command("start")}, args...)...)
	g.servers = ours.Connect()
	g.stay(t, "at Gopherwood")
	ended(t, connect(t, g.servers), writers, version)
}
