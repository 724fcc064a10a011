package admission

import (
	"errors"
	"io"
	"slices"
	"sync/atomic"

	"gopherwood/internal/coord/state/tree"
)

// ErrViewAbandoned ends a snapshot. The replica tries again.
var ErrViewAbandoned = errors.New("abandoned to stay within the memory limit, as a snapshot keeps the old values of what changes meanwhile; if this persists, raise the limit")

// View is a view of the replica's that can be abandoned. A view keeps what is overwritten, up to a second copy of
// the data. Writes wait when memory is short, but a server that catches up applies what was committed long ago. It
// abandons its views instead.
type View struct {
	*tree.View
	Abandoned atomic.Bool
	state     atomic.Int32
}

const (
	viewUnread = iota
	viewBeingRead
	viewDone
)

// OpenView takes a view. The caller holds the tree's write lock, as for the next three methods.
func (m *Memory) OpenView(t *tree.Tree) *View {
	if limit := m.cfg.Limit; limit != nil && len(m.views) == 0 {
		m.viewHeap = limit.Live()
	}
	v := &View{View: t.View()}
	m.views = append(m.views, v)
	return v
}

// CloseView releases a view.
func (m *Memory) CloseView(v *View) {
	v.Close()
	m.compacting.Store(true)
	m.views = slices.DeleteFunc(m.views, func(other *View) bool { return other == v })
}

// checkViews is called after the tree has changed.
func (m *Memory) checkViews() {
	limit := m.cfg.Limit
	if len(m.views) == 0 || limit == nil {
		return
	}
	if plan := limit.Plan(); plan.Limit != 0 && limit.Live() >= max(plan.Heap+plan.Buffer(), m.viewHeap+plan.Buffer()) {
		m.AbandonViews()
	}
}

// AbandonViews frees what the views keep, if there is a limit. It waits for the disk operation that a view's reader is in.
func (m *Memory) AbandonViews() {
	s := m.cfg.Runner
	if m.plan().Limit == 0 {
		return
	}
	until := s.Nanos() + int64(viewPatience)
	for _, v := range m.views {
		v.Abandoned.Store(true)
		v.state.CompareAndSwap(viewUnread, viewDone)
		for v.state.Load() != viewDone && s.Nanos() < until && s.Sleep(bufferRetry) {
		}
		if v.state.Load() == viewDone {
			v.Close()
		}
	}
	m.views = nil
	tree.Trim(m.cfg.Store.Tree)
}

// WriteTo may be called once, on any goroutine.
func (v *View) WriteTo(w io.Writer) (int64, error) {
	if !v.state.CompareAndSwap(viewUnread, viewBeingRead) {
		return 0, ErrViewAbandoned
	}
	defer v.state.Store(viewDone)
	return v.View.WriteTo(abandonableWriter{w, &v.Abandoned})
}

type abandonableWriter struct {
	w         io.Writer
	abandoned *atomic.Bool
}

func (w abandonableWriter) Write(p []byte) (int, error) {
	if w.abandoned.Load() {
		return 0, ErrViewAbandoned
	}
	return w.w.Write(p)
}
