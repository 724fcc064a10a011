package replica

import (
	"bytes"
	"errors"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/test/poll"
)

// poison makes a store panic: it is too short for a number.
const poison = "secret"

func (s *storeServer) awaitPanic() *fsm.Error {
	s.t.Helper()
	receive(s.t, s.r.Done())
	e, ok := errors.AsType[*fsm.Error](s.r.Err())
	if !ok {
		s.t.Fatalf("it has stopped with %v", s.r.Err())
	}
	s.r.Close()
	return e
}

// lastIndex returns the index of the last acknowledged command of a standalone server. Status.Applied would not do:
// with AsyncApply, the loop learns that a batch has ended only after Do has returned.
func (s *storeServer) lastIndex() uint64 {
	s.t.Helper()
	got := make(chan uint64, 1)
	s.r.call(func() { got <- s.r.loopStatus().Commit }, nil)
	return receive(s.t, got)
}

// proposeTogether puts commands into one entry.
func (s *storeServer) proposeTogether(commands ...[]byte) {
	defer s.holdLoop()()
	for _, c := range commands {
		if err := s.r.Propose(c, nil); err != nil {
			s.t.Fatal(err)
		}
	}
}

func TestPoisonCommandsAreSkippedWithConsent(t *testing.T) {
	t.Parallel()
	for _, how := range []string{"copied", "replayed", "durable"} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			s := storeEnsemble(t, 1)[0]
			start := func() {
				if how != "durable" {
					s.inMemory(how == "copied")
				}
				s.start()
			}
			start()
			s.add(1)
			s.snapshot()
			s.proposeTogether(number(2), []byte(poison), number(4), []byte(poison), number(8))
			e := s.awaitPanic()
			first, second := e.Command, e.Command
			second.Number += 2
			if strings.Contains(e.Error(), poison) || !strings.Contains(e.Error(), first.String()) {
				t.Errorf("the error shows the command, or lacks its ID: %v", e)
			}
			log, err := offline.ReadLog(s.cfg.Dir, first.Index, 1)
			if err != nil {
				t.Fatal(err)
			}
			entry := log.Entries[0]
			if log.IDOf(entry.Index, entry.Commands[1]) != first || string(entry.Commands[1].Data) != poison {
				t.Errorf("%v is not the second command of %+v", first, entry)
			}

			from, before := s.cfg.Dir, checksums(t, s.cfg.Dir)
			recoverWithout := func(consent bool, ids ...fsm.CommandID) error {
				s.cfg.Dir = t.TempDir()
				c := offline.RestoreConfig{Dir: s.cfg.Dir, ServerID: 1, Skip: ids, AllowDataLoss: consent, Logger: s.cfg.Logger}
				if how == "replayed" {
					return offline.Recover(from, c, &store{})
				}
				return offline.Recover(from, c, nil)
			}
			err = recoverWithout(false, first)
			if !errors.Is(err, offline.ErrDataLoss) || !strings.Contains(err.Error(), second.String()) {
				t.Errorf("without consent: %v", err)
			}
			at, n, tag := first.Index, first.Number, first.Tag
			for _, wrong := range []fsm.CommandID{
				{Index: at - 1, Server: 1, Number: 1, Tag: tag}, {Index: at, Server: 2, Number: n, Tag: tag}, {Index: at + 9, Server: 1, Number: 1, Tag: tag}, {Index: at, Server: 1, Number: n, Tag: tag + 1},
			} {
				if recoverWithout(true, wrong) == nil {
					t.Errorf("%v was skipped", wrong)
				}
			}
			err = recoverWithout(true, first)
			if !maps.Equal(before, checksums(t, from)) {
				t.Error("the source has changed")
			}
			if next, ok := errors.AsType[*fsm.Error](err); how == "replayed" && ok {
				err = recoverWithout(true, first, next.Command)
			} else if err == nil {
				start()
				from = s.cfg.Dir
				err = recoverWithout(true, s.awaitPanic().Command)
			}
			if err != nil {
				t.Fatal(err)
			}
			start()
			s.add(16)
			s.want(31, 5)
		})
	}
}

func TestDatabaseThatHasAppliedASkippedCommandIsRefused(t *testing.T) {
	s := storeEnsemble(t, 1)[0].start()
	s.add(1, 2, 4)
	id := fsm.CommandID{Index: s.lastIndex() - 1, Server: 1, Number: 2, Tag: fsm.TagOf(s.r.Status().Ensemble)}
	s.r.Close()
	c := offline.RestoreConfig{Dir: t.TempDir(), ServerID: 1, Skip: []fsm.CommandID{id}, AllowDataLoss: true, Logger: s.cfg.Logger}
	if err := offline.Recover(s.cfg.Dir, c, s.db); err == nil || !strings.Contains(err.Error(), "has applied") {
		t.Errorf("with the database: %v", err)
	}
	if err := offline.Recover(s.cfg.Dir, c, nil); err != nil {
		t.Fatal(err)
	}
	s.cfg.Dir = c.Dir
	if _, err := Start(s.cfg, s.db); !errors.Is(err, datadir.ErrDatabaseMismatch) {
		t.Errorf("at the start: %v", err)
	}
}

// logBuffer collects a logger's output.
type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *logBuffer) count(text string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.text.String(), text)
}

func TestCommandThatHangsIsNamed(t *testing.T) {
	for _, async := range []bool{false, true} {
		s, log := storeEnsemble(t, 1)[0].inMemory(async), &logBuffer{}
		s.cfg.ApplyTimeout, s.cfg.Logger = 40*time.Millisecond, slog.New(slog.NewTextHandler(log, nil))
		s.start().add(1)
		want := fsm.CommandID{Index: s.lastIndex() + 1, Server: 1, Number: 2, Tag: fsm.TagOf(s.r.Status().Ensemble)}
		s.db.applying.shut(t)
		s.proposeTogether(number(2))
		poll.Until(t, "the command is named", func() bool {
			return s.r.Status().StalledCommand == want && log.count("command="+want.String()) == 1
		})
		s.db.applying.open()
		if s.want(3, 2); s.r.Status().StalledCommand != (fsm.CommandID{}) {
			t.Error("the command is still reported")
		}
	}
}

func TestTimeAheadIsLoggedOnce(t *testing.T) {
	var l logTime
	log := &logBuffer{}
	for _, step := range [][2]int64{{-9000, 0}, {5000, 0}, {7_200_000, 7_200_000}, {4999, 0}, {5001, 5001}, {0, 0}} {
		if l.tick(step[0], slog.New(slog.NewTextHandler(log, nil))); l.ahead.Load() != int64(duration(step[1])) {
			t.Errorf("%d ms are reported as %v", step[0], time.Duration(l.ahead.Load()))
		}
	}
	if n := log.count("ahead of the clock"); n != 1 {
		t.Errorf("%d warnings", n)
	}
}
