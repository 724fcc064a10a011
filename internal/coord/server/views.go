package server

import (
	"errors"
	"io"
	"slices"
	"sync/atomic"

	"gopherwood/internal/coord/state/tree"
)

// errViewAbandoned ends a snapshot. The replica tries again.
var errViewAbandoned = errors.New("abandoned to stay within the memory limit, as a snapshot keeps the old values of what changes meanwhile; if this persists, raise the limit")

// openViews are the replica's views of the tree. A view keeps what is overwritten, up to a second copy of the data. Writes wait
// when memory is short, but a server that catches up applies what was committed long ago. It abandons its views instead.
type openViews struct {
	srv  *Server
	all  []*boundedView
	live int64 // the heap when the first was taken
}

// boundedView is a view that can be abandoned.
type boundedView struct {
	*tree.View
	abandoned atomic.Bool
	state     atomic.Int32
}

const (
	viewUnread = iota
	viewBeingRead
	viewDone
)

func (o *openViews) open(t *tree.Tree) *boundedView {
	if limit := o.srv.cfg.Memory; limit != nil && len(o.all) == 0 {
		o.live = limit.Live()
	}
	v := &boundedView{View: t.View()}
	o.all = append(o.all, v)
	return v
}

func (o *openViews) close(v *boundedView) {
	v.Close()
	o.srv.memory.compacting.Store(true)
	o.all = slices.DeleteFunc(o.all, func(other *boundedView) bool { return other == v })
}

// check is called after the tree has changed.
func (o *openViews) check() {
	limit := o.srv.cfg.Memory
	if len(o.all) == 0 || limit == nil {
		return
	}
	if plan := limit.Plan(); plan.Limit != 0 && limit.Live() >= max(plan.Heap+plan.Buffer(), o.live+plan.Buffer()) {
		o.abandon()
	}
}

// abandon frees what the views keep, if there is a limit. It waits for the disk operation that a view's reader is in.
func (o *openViews) abandon() {
	s := o.srv
	if s.memory.Status().Limit == 0 {
		return
	}
	until := s.now() + int64(viewPatience)
	for _, v := range o.all {
		v.abandoned.Store(true)
		v.state.CompareAndSwap(viewUnread, viewDone)
		for v.state.Load() != viewDone && s.now() < until && s.pause(bufferRetry) {
		}
		if v.state.Load() == viewDone {
			v.Close()
		}
	}
	o.all = nil
	tree.Trim(s.tree)
}

// WriteTo may be called once, on any goroutine.
func (v *boundedView) WriteTo(w io.Writer) (int64, error) {
	if !v.state.CompareAndSwap(viewUnread, viewBeingRead) {
		return 0, errViewAbandoned
	}
	defer v.state.Store(viewDone)
	return v.View.WriteTo(abandonableWriter{w, &v.abandoned})
}

type abandonableWriter struct {
	w         io.Writer
	abandoned *atomic.Bool
}

func (w abandonableWriter) Write(p []byte) (int, error) {
	if w.abandoned.Load() {
		return 0, errViewAbandoned
	}
	return w.w.Write(p)
}
