package recipes

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/client/recipe"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

const (
	// patience bounds the wait for something that has to happen.
	patience = time.Minute
	// quiet is how long a contender that has to wait is given to do otherwise.
	quiet = 250 * time.Millisecond
	// meetingsAtOnce bounds the processes.
	meetingsAtOnce = 12
)

// row is a row of the table in docs/guides/locks.md.
type row struct {
	library, recipe, names string
	cells                  []string // lock second, lock first, elect second, elect first
}

// documentedRows reads the table, so that it cannot differ from what is tested.
func documentedRows(t *testing.T) (rows []row) {
	text, err := os.ReadFile("../../docs/guides/locks.md")
	check(t, err)
	pattern := regexp.MustCompile("(?m)^\\| (Curator|kazoo) `(\\S+)` \\| `(\\S+)` \\| (.*) \\|$")
	for _, m := range pattern.FindAllStringSubmatch(string(text), -1) {
		rows = append(rows, row{m[1], m[2], m[3], strings.Split(m[4], " | ")})
	}
	if len(rows) != 12 {
		t.Fatalf("docs/guides/locks.md has %d recipes in its table, want 12", len(rows))
	}
	return rows
}

// meeting is two contenders that arrive one after the other.
type meeting struct {
	name          string
	first, second entrant
	want          string // "queue", "share", "refuse" (the second does) or "stop" (the first does)
}

// commandMeetings are the cells of the table, without --names and with it.
func commandMeetings(t *testing.T, servers string, libraries map[string]*library) (all []meeting) {
	program, err := ensemble.Binary(ensemble.Gopherwood)
	check(t, err)
	for _, r := range documentedRows(t) {
		theirs := libraries[r.library].entrant(r.recipe)
		for column, cell := range r.cells {
			verb := []string{"lock", "elect"}[column/2]
			unnamed, named, differ := strings.Cut(cell, " / ")
			if !differ {
				named = unnamed
			}
			for names, want := range map[string]string{"": unnamed, r.names: named} {
				ours, label := command(program, servers, verb, names), strings.TrimSpace(verb+" "+names)
				switch {
				case want == "n/a":
				case column%2 == 0:
					all = append(all, meeting{r.library + " " + r.recipe + " then " + label, theirs, ours, want})
				default:
					all = append(all, meeting{label + " then " + r.library + " " + r.recipe, ours, theirs, want})
				}
			}
		}
	}
	return all
}

// goMeetings are those of the recipes that have no command, in both orders.
func goMeetings(c *client.Client, libraries map[string]*library) (all []meeting) {
	for _, l := range []struct {
		name, read, write, semaphore string
		names                        recipe.Names
	}{
		{"Curator", "readLock", "writeLock", "InterProcessSemaphoreMutex", recipe.CuratorNames},
		{"kazoo", "ReadLock", "WriteLock", "Semaphore(1)", recipe.KazooNames},
	} {
		ours := map[string]entrant{
			"Read": inGo(func(ctx context.Context, path string) (*recipe.Held, error) {
				return (&recipe.RWLock{Client: c, Path: path, Names: l.names}).Read(ctx)
			}),
			"Write": inGo(func(ctx context.Context, path string) (*recipe.Held, error) {
				return (&recipe.RWLock{Client: c, Path: path, Names: l.names}).Write(ctx)
			}),
			"Semaphore": inGo(func(ctx context.Context, path string) (*recipe.Held, error) {
				return (&recipe.Semaphore{Client: c, Path: path, Leases: 1, Names: l.names}).Acquire(ctx)
			}),
		}
		for _, p := range []struct{ ours, theirs, want string }{
			{"Read", l.read, "share"}, {"Read", l.write, "queue"}, {"Write", l.read, "queue"}, {"Write", l.write, "queue"}, {"Semaphore", l.semaphore, "queue"},
		} {
			theirs, label := libraries[l.name].entrant(p.theirs), l.name+" "+p.theirs
			all = append(all, meeting{p.ours + " then " + label, ours[p.ours], theirs, p.want}, meeting{label + " then " + p.ours, theirs, ours[p.ours], p.want})
		}
	}
	return all
}

// TestMatrix has our locks and elections meet each recipe of the real Curator and kazoo, in both orders of arrival.
func TestMatrix(t *testing.T) {
	need(t)
	t.Parallel()
	e := ensemble.Start(t, ensemble.Options{Target: ensemble.Target(os.Getenv("GOPHERWOOD_E2E_TARGET"))})
	libraries := startLibraries(t, e.Connect())
	c, err := client.Connect(t.Context(), e.Connect(), client.Options{})
	check(t, err)
	defer c.Close()
	all := append(commandMeetings(t, e.Connect(), libraries), goMeetings(c, libraries)...)
	var next atomic.Int64
	var workers sync.WaitGroup
	for range meetingsAtOnce {
		workers.Go(func() {
			for i := int(next.Add(1)) - 1; i < len(all); i = int(next.Add(1)) - 1 {
				t.Run(all[i].name, func(t *testing.T) { all[i].run(t, c, fmt.Sprintf("/m%d", i)) })
			}
		})
	}
	workers.Wait()
}

func (m *meeting) run(t *testing.T, c *client.Client, root string) {
	const mixed = "exit 125: .*different libraries"
	first := m.first(t, root+"/lock")
	first.expect(t, "the first", held)
	before := sessionsBelow(t, c, root)
	second := m.second(t, root+"/lock")
	defer first.release()
	defer second.release()
	switch m.want {
	case "share":
		second.expect(t, "the second", held)
	case "refuse":
		second.expect(t, "the second", mixed)
	case "stop":
		second.expect(t, "the second", held)
		first.expect(t, "the first", mixed)
	case "queue":
		poll.Until(t, "the second creates a node", func() bool {
			return sessionsBelow(t, c, root) > before || len(second.events) > 0
		})
		select {
		case event := <-first.events:
			t.Fatalf("the first does not go on holding: %s", event)
		case event := <-second.events:
			t.Fatalf("the second does not wait: %s", event)
		case <-time.After(quiet):
		}
		first.release()
		second.expect(t, "the second", held)
	default:
		t.Fatalf("unknown outcome %q", m.want)
	}
}

// expect waits for the next event, which has to begin with the pattern.
func (c contender) expect(t *testing.T, who, pattern string) {
	t.Helper()
	select {
	case event := <-c.events:
		if !regexp.MustCompile("^" + pattern).MatchString(event) {
			t.Fatalf("%s: %q, want %q", who, event, pattern)
		}
	case <-time.After(poll.Scale(patience)):
		t.Fatalf("%s: nothing happens, want %q", who, pattern)
	}
}

// sessionsBelow counts the sessions that own a node below root.
func sessionsBelow(t *testing.T, c *client.Client, root string) int {
	owners := map[int64]bool{0: true}
	for paths := []string{root}; len(paths) > 0 && t.Context().Err() == nil; paths = paths[1:] {
		children, stat, _ := c.Children(t.Context(), paths[0]) // a node that has just gone has no owner
		owners[stat.EphemeralOwner] = true
		for _, name := range children {
			paths = append(paths, zk.Join(paths[0], name))
		}
	}
	return len(owners) - 1
}
