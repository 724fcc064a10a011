package leadership

import (
	"flag"
	"fmt"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

var rewrite = flag.Bool("rewrite", false, "write the scripts' output into testdata")

// TestScripts runs testdata/*.txt with a tick of 2 s. A line is a command, what it answered follows after "→".
//
//	at MS lead ID:TIMEOUT…   at MS tick   add ID TIMEOUT   touch ID   remove ID   follow
//	run FROM TO STEP         ticks every STEP ms and says when who was due
func TestScripts(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatal("no scripts", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			raw, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			var out strings.Builder
			l := newLiveness(Options{})
			for line := range strings.Lines(string(raw)) {
				command := strings.TrimSpace(strings.SplitN(line, "→", 2)[0])
				if command == "" || command[0] == '#' {
					out.WriteString(line)
					continue
				}
				fmt.Fprintf(&out, "%-24s → %s\n", command, run(t, l, strings.Fields(command)))
			}
			if *rewrite {
				if err := os.WriteFile(file, []byte(out.String()), 0o644); err != nil {
					t.Fatal(err)
				}
			} else if out.String() != string(raw) {
				t.Errorf("output differs (-rewrite accepts it):\n%s", out.String())
			}
		})
	}
}

func run(t *testing.T, l *liveness, f []string) string {
	num := func(s string) int64 {
		n, err := strconv.ParseInt(s, 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	switch {
	case f[0] == "run":
		var due []string
		for now := num(f[1]); now <= num(f[2]); now += num(f[3]) {
			if ids := l.Tick(now, nil); len(ids) > 0 {
				due = append(due, fmt.Sprintf("%d:%v", now, ids))
			}
		}
		return strings.Join(append(due, fmt.Sprintf("%d left", len(l.byID))), " ")
	case f[0] == "at" && f[2] == "lead":
		sessions := map[int64]int32{}
		for _, s := range f[3:] {
			id, timeout, _ := strings.Cut(s, ":")
			sessions[num(id)] = int32(num(timeout))
		}
		l.Lead(num(f[1]), maps.All(sessions))
	case f[0] == "at" && f[2] == "tick":
		return fmt.Sprint(l.Tick(num(f[1]), nil))
	case f[0] == "add":
		l.Add(num(f[1]), int32(num(f[2])))
	case f[0] == "touch":
		l.Touch(num(f[1]))
	case f[0] == "remove":
		l.Remove(num(f[1]))
	case f[0] == "follow":
		l.Follow()
	default:
		t.Fatalf("no command %q", f)
	}
	return "ok"
}

// model keeps each session's due time in a map.
type model struct {
	opts     Options
	now      int64
	due      map[int64]int64
	timeouts map[int64]int64
	heard    map[int64]int64 // when its timeout began to count
	paused   map[int64]int64 // and how long later pauses took; no entry before the first
	expiring map[int64]bool
}

func (m *model) set(id, timeout int64) {
	if m.expiring[id] {
		return
	}
	m.timeouts[id], m.heard[id] = timeout, m.now
	delete(m.paused, id)
	m.due[id] = m.tickAfter(m.now + timeout)
}

func (m *model) tickAfter(ms int64) int64 { return (ms/m.opts.TickMs + 1) * m.opts.TickMs }

func (m *model) tick(now int64) (due []int64) {
	if gap := now - m.now; gap < 0 || gap > m.opts.PauseMs {
		m.now = now
		for id, timeout := range m.timeouts {
			if _, again := m.paused[id]; again {
				m.paused[id] += gap
			} else {
				m.heard[id], m.paused[id] = now, 0
			}
			m.due[id] = m.tickAfter(max(now, m.heard[id]+m.paused[id]+timeout))
		}
		return nil
	}
	m.now = now
	for id, at := range m.due {
		for at <= now { // a tick may pass several due times, and a session may be due at more than one
			due, m.expiring[id] = append(due, id), true
			at += retryTicks * m.opts.TickMs
		}
		m.due[id] = at
	}
	slices.Sort(due)
	return due
}

func TestAgainstModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		opts := Options{TickMs: rapid.Int64Range(1, 50).Draw(t, "tick"), PauseMs: rapid.Int64Range(1, 200).Draw(t, "pause")}
		l := newLiveness(opts)
		m := &model{opts: opts, due: map[int64]int64{}, timeouts: map[int64]int64{}, heard: map[int64]int64{}, paused: map[int64]int64{}}
		m.now, m.expiring = 1000, map[int64]bool{}
		l.Lead(m.now, none2)
		id := rapid.Int64Range(1, 6)
		t.Repeat(map[string]func(*rapid.T){
			"add": func(t *rapid.T) {
				id, timeout := id.Draw(t, "id"), rapid.Int64Range(1, 300).Draw(t, "timeout")
				l.Add(id, int32(timeout))
				m.set(id, timeout)
			},
			"touch": func(t *rapid.T) {
				id := id.Draw(t, "id")
				l.Touch(id)
				if timeout, ok := m.timeouts[id]; ok {
					m.set(id, timeout)
				}
			},
			"remove": func(t *rapid.T) {
				id := id.Draw(t, "id")
				l.Remove(id)
				delete(m.timeouts, id)
				delete(m.due, id)
				delete(m.expiring, id)
				delete(m.paused, id)
			},
			"tick": func(t *rapid.T) {
				now := m.now + rapid.Int64Range(-3, 220).Draw(t, "step")
				got, want := l.Tick(now, nil), m.tick(now)
				if !slices.Equal(got, want) {
					t.Fatalf("at %d due %v, want %v", now, got, want)
				}
			},
			"again": func(t *rapid.T) {
				clear(m.expiring)
				l.Lead(m.now, func(yield func(int64, int32) bool) {
					for _, id := range slices.Sorted(maps.Keys(m.timeouts)) {
						if !yield(id, int32(m.timeouts[id])) {
							return
						}
					}
				})
				for id, timeout := range m.timeouts {
					m.set(id, timeout)
				}
			},
			"": func(t *rapid.T) { check(t, l, m) },
		})
	})
}

var none2 iter.Seq2[int64, int32] = func(func(int64, int32) bool) {}

// check compares due times, and the index with the list.
func check(t *rapid.T, l *liveness, m *model) {
	if len(l.byID) != len(m.timeouts) {
		t.Fatalf("%d sessions, want %d", len(l.byID), len(m.timeouts))
	}
	for i, e := range l.sessions {
		if l.byID[e.id] != i || e.dueMs != m.due[e.id] || e.dueMs < l.nextMs || e.dueMs%l.opts.TickMs != 0 {
			t.Fatalf("session %+v at %d, indexed at %d, due at %d (next %d)", e, i, l.byID[e.id], m.due[e.id], l.nextMs)
		}
	}
	if len(l.sessions) != len(l.byID) {
		t.Fatalf("%d of %d sessions are listed", len(l.sessions), len(l.byID))
	}
}

// TestPausesDoNotKeepTheDeadAlive has a leader that stands still once in every timeout.
func TestPausesDoNotKeepTheDeadAlive(t *testing.T) {
	l := newLiveness(Options{TickMs: 2000, PauseMs: 1000})
	l.Lead(0, maps.All(map[int64]int32{1: 10_000}))
	for now, ticks := int64(0), 0; now < 600_000; ticks++ {
		if now += 20; ticks%450 == 449 {
			now += 1100
		}
		if len(l.Tick(now, nil)) > 0 {
			if now < 19_000 || now > 24_000 { // the first pause, after 9 s, gives it 10 more, and the second takes 1.1
				t.Errorf("due after %d ms", now)
			}
			return
		}
	}
	t.Error("not due after ten minutes")
}

func TestFollowerKnowsNothing(t *testing.T) {
	l := newLiveness(Options{})
	l.Add(1, 4000)
	l.Touch(1)
	if got := l.Tick(1<<40, nil); got != nil || len(l.byID) != 0 || l.leading {
		t.Errorf("a follower has %d sessions and expires %v", len(l.byID), got)
	}
}

func TestTouchAllocatesNothing(t *testing.T) {
	l := newLiveness(Options{})
	l.Lead(0, none2)
	for id := range int64(100) {
		l.Add(id, 4000)
	}
	now := int64(0)
	dst := make([]int64, 0, 200)
	if n := testing.AllocsPerRun(100, func() {
		now += 500
		dst = l.Tick(now, dst[:0])
		for id := range int64(100) {
			l.Touch(id)
		}
	}); n > 0 {
		t.Errorf("%v allocations per tick", n)
	}
}

// Neither a stale tick nor steps of the wall clock shorten the timeout of a session that was revalidated.
func TestPromiseIsKept(t *testing.T) {
	for name, c := range map[string]struct{ staleMs, wallStepMs int64 }{"stall": {900, 10}, "steps": {0, 500}} {
		monoMs := int64(0)
		l := newLiveness(Options{TickMs: 100, PauseMs: 1000, MonotonicMs: func() int64 { return monoMs }})
		l.Lead(0, none2)
		l.Add(1, 4000)
		monoMs = c.staleMs
		l.Revalidate(1)
		for wallMs := monoMs; len(l.Tick(wallMs, nil)) == 0; wallMs += c.wallStepMs {
			monoMs += 10
		}
		if lived := monoMs - c.staleMs; lived < 4000 || lived > 4200 {
			t.Errorf("%s: the session expired after %d ms", name, lived)
		}
	}
}
