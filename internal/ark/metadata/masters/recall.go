package masters

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// recaller ends delegations. Any metadata server can do that, by its own monotonic clock.
//
// A holder's lease counts from when it sent a request whose linearizable answer showed no recall of any of its delegations, and
// so from before the recall was committed. All its leases are therefore over revokeAfter from when a server sees the recall.
type recaller struct{ obstacles }

// recall returns when the present delegations of some directories have been released, or it has tried to revoke them.
func (r recaller) recall(ctx context.Context, dirs []namespace.Inode) error {
	if slices.ContainsFunc(r.current(dirs), func(d namespace.Delegation) bool { return !d.Recalled }) {
		if _, err := r.call(ctx, &wire.Command{Op: wire.OpRecall, Inodes: dirs}); err != nil {
			return err
		}
	}
	for before, deadline, term := []namespace.Delegation(nil), (<-chan time.Time)(nil), uint64(0); ; {
		changed := r.m.state.nextRecall()
		left := slices.DeleteFunc(r.current(dirs), func(d namespace.Delegation) bool { return !d.Recalled })
		if len(left) == 0 {
			return nil
		}
		if slices.ContainsFunc(left, func(d namespace.Delegation) bool { return !slices.Contains(before, d) }) { // a holder is making progress
			before, deadline, term = left, time.After(revokeAfter), r.term()
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return errUnavailable(ctx.Err())
		case <-deadline:
			return r.revoke(ctx, left, term)
		}
	}
}

// current returns the delegations of those directories that have one.
func (r recaller) current(dirs []namespace.Inode) (all []namespace.Delegation) {
	v := r.m.state.read()
	defer v.release()
	for _, dir := range dirs {
		if d := v.delegations().Of(dir); d.Holder != 0 {
			all = append(all, d)
		}
	}
	return all
}

// term returns the term of the last command.
func (r recaller) term() uint64 {
	s := r.m.state
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.lineage.Term
}

// revoke ends the delegations of unresponsive holders. It has no effect after an election, which may have delayed them.
func (r recaller) revoke(ctx context.Context, expired []namespace.Delegation, term uint64) error {
	var g errgroup.Group
	for _, d := range expired {
		g.Go(func() error {
			_, err := r.call(ctx, &wire.Command{Op: wire.OpRevoke, Inode: d.Dir, ID: d.Serial, Term: term})
			return err
		})
	}
	return g.Wait()
}
