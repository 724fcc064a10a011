package replica

import (
	"errors"
	"io"
	"runtime"
	"sync/atomic"
	"testing"

	"gopherwood/internal/engine/fsm"
)

// quitter ends its goroutine in one method, as t.Fatal does.
type quitter struct {
	sum
	in atomic.Value // string
}

func (q *quitter) quitIn(method string) {
	if q.in.Load() == method {
		runtime.Goexit()
	}
}

func (q *quitter) Apply(Command) any   { q.quitIn("Apply"); return nil }
func (q *quitter) BeginBatch()         { q.quitIn("BeginBatch") }
func (q *quitter) EndBatch()           { q.quitIn("EndBatch") }
func (q *quitter) Tick(int64)          { q.quitIn("Tick") }
func (q *quitter) Done(any, error)     { q.quitIn("Waiter.Done") }
func (q *quitter) View() (View, error) { q.quitIn("View"); return quitterView{q}, nil }

func (q *quitter) Restore(r io.Reader) error {
	q.quitIn("Restore")
	return q.sum.Restore(r)
}

type quitterView struct{ q *quitter }

func (v quitterView) Close() { v.q.quitIn("View.Close") }

func (v quitterView) WriteTo(w io.Writer) (int64, error) {
	v.q.quitIn("View.WriteTo")
	return (&sumView{}).WriteTo(w)
}

func TestGoexitStopsTheReplica(t *testing.T) {
	t.Parallel()
	methods := []string{
		"Apply", "BeginBatch", "EndBatch", "Tick", "Waiter.Done", "View", "View.WriteTo", "View.Close", "Restore",
	}
	for _, async := range []bool{false, true} {
		for _, method := range methods {
			s, q := storeEnsemble(t, 1)[0].inMemory(async), &quitter{}
			s.sm = q
			s.start().add(1)
			if method == "Restore" {
				s.snapshot()
				s.r.Close()
				q.in.Store(method)
				s.start()
			} else {
				q.in.Store(method)
				s.r.Propose(number(1), q)
				s.r.Snapshot(within(t))
			}
			receive(t, s.r.Done())
			if e, ok := errors.AsType[*fsm.Error](s.r.Err()); !ok || e.Method != method {
				t.Errorf("AsyncApply %v, %s: %v", async, method, s.r.Err())
			}
			closed := make(chan error, 1)
			go func() { closed <- s.r.Close() }()
			receive(t, closed)
		}
	}
}
