package masters

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/sum"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/ark/metadata/state"
	"gopherwood/internal/engine/replica"
)

// obstacles removes the obstacles that a server's requests meet.
type obstacles struct {
	ctx   context.Context
	state *state.State
	r     *replica.Replica
	peers *peers
}

// retryAfter removes an obstacle in the background, and then calls retry. It refuses r if that fails.
func (all obstacles) retryAfter(o *state.Obstacle, r *wire.Request, retry func()) {
	go func() {
		if err := all.remove(all.ctx, o); err != nil {
			r.Refuse(err)
			return
		}
		retry()
	}()
}

func (all obstacles) remove(ctx context.Context, o *state.Obstacle) error {
	if len(o.Leased) > 0 {
		return all.awaitRelease(ctx, o.Leased)
	}
	if len(o.Delegated) > 0 {
		return all.recall(ctx, o.Delegated)
	}
	if o.Uncounted != 0 { // the retry meets it again until it is complete
		_, err := all.call(ctx, &wire.Command{Op: wire.OpCount, Inode: o.Uncounted})
		return err
	}
	return all.moveInline(ctx, o.Inline)
}

// call proposes a command of this server's own, and waits for the result.
func (all obstacles) call(ctx context.Context, c *wire.Command) (*wire.Result, error) {
	c.Level = c.NeededLevel()
	d, err := all.r.Do(ctx, codec.Append(nil, c))
	if err = cmp.Or(err, all.state.Err()); err != nil {
		return nil, errUnavailable(err)
	}
	return d.(*wire.Result), nil
}

func errUnavailable(cause error) error {
	return wire.Refused(wire.NotReady, "the metadata servers are temporarily unavailable: %v", cause)
}

// awaitRelease returns when some recalled leases have been released, or it has tried to revoke them.
//
// A client's leases on names last wire.NameLease from when it sent a request whose linearizable answer showed no recall
// of any of them. That was before any recall was committed. So all of them have expired revokeLeaseAfter from when a
// server sees a recall, and any metadata server can revoke them by its own monotonic clock.
func (all obstacles) awaitRelease(ctx context.Context, recalled []namespace.HeldLease) error {
	expired := time.NewTimer(revokeLeaseAfter)
	defer expired.Stop()
	for {
		changed := all.state.NextRecall()
		recalled = all.state.PendingRecalls(recalled)
		if len(recalled) == 0 {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return errUnavailable(ctx.Err())
		case <-expired.C:
			_, err := all.call(ctx, &wire.Command{Op: wire.OpRevokeLeases, Expired: recalled})
			return err
		}
	}
}

// recall returns when the present delegations of some directories have been released, or it has tried to revoke them.
// Any metadata server can do that, by its own monotonic clock.
//
// A holder's lease counts from when it sent a request whose linearizable answer showed no recall of any of its
// delegations, and so from before the recall was committed. All its leases are therefore over state.RevokeAfter from
// when a server sees the recall.
func (all obstacles) recall(ctx context.Context, dirs []namespace.Inode) error {
	if slices.ContainsFunc(all.delegations(dirs), func(d namespace.Delegation) bool { return !d.Recalled }) {
		if _, err := all.call(ctx, &wire.Command{Op: wire.OpRecall, Inodes: dirs}); err != nil {
			return err
		}
	}
	for before, deadline, term := []namespace.Delegation(nil), (<-chan time.Time)(nil), uint64(0); ; {
		changed := all.state.NextRecall()
		left := slices.DeleteFunc(all.delegations(dirs), func(d namespace.Delegation) bool { return !d.Recalled })
		if len(left) == 0 {
			return nil
		}
		if slices.ContainsFunc(left, func(d namespace.Delegation) bool { return !slices.Contains(before, d) }) { // a holder is making progress
			before, deadline, term = left, time.After(state.RevokeAfter), all.state.Lineage().Term
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return errUnavailable(ctx.Err())
		case <-deadline:
			return all.revoke(ctx, left, term)
		}
	}
}

// delegations returns the delegations of those directories that have one.
func (all obstacles) delegations(dirs []namespace.Inode) (held []namespace.Delegation) {
	v := all.state.Read()
	defer v.Release()
	for _, dir := range dirs {
		if d := namespace.DelegationsOf(v.Names()).Of(dir); d.Holder != 0 {
			held = append(held, d)
		}
	}
	return held
}

// revoke ends the delegations of unresponsive holders. It has no effect after an election, which may have delayed them.
func (all obstacles) revoke(ctx context.Context, expired []namespace.Delegation, term uint64) error {
	var g errgroup.Group
	for _, d := range expired {
		g.Go(func() error {
			_, err := all.call(ctx, &wire.Command{Op: wire.OpRevoke, Inode: d.Dir, ID: d.Serial, Term: term})
			return err
		})
	}
	return g.Wait()
}

// moveInline moves inline data to a chunk. It returns nil when the file no longer has any, or may be worth another
// attempt. Several servers may move the same file at once, and stop at any point.
//
// A late write must not replace what a client has written since the move. All writes of a move therefore are the same request
// to the chain, with the move's identity as its number and its time: the chain applies it once, and refuses it when it no longer
// remembers that.
func (all obstacles) moveInline(ctx context.Context, id namespace.Inode) error {
	ctx, cancel := context.WithTimeout(ctx, moveTimeout)
	defer cancel()
	for begin := (wire.Command{Op: wire.OpBeginMove, Inode: id}); ; {
		if _, err := all.call(ctx, &begin); err != nil {
			return err
		}
		v := all.state.Read()
		a, _ := v.Names().Stat(id)
		data := v.Contents().Inline().Read(a.DataID())
		if v.Release(); a.Moving == 0 || len(data) == 0 {
			return checkReads(all.state)
		}
		answer, err := all.writeChunk(ctx, &a, data)
		switch {
		case err != nil:
			return wire.Refused(wire.NotReady, "a small file can't be moved to its chain: %v", err)
		case answer.NoSpace:
			return wire.ErrNoRoomToMove
		case answer.Outcome == chain.Late:
			begin.ID, begin.Time = a.Moving, answer.Time
		case answer.Outcome != chain.OK:
			return wire.Refused(wire.NotReady, "a small file can't be moved to its chain, which is changing")
		default:
			_, err = all.call(ctx, &wire.Command{Op: wire.OpFinishMove, Inode: id, ID: a.Moving, Time: answer.Time})
			return err
		}
	}
}

func (all obstacles) writeChunk(
	ctx context.Context, a *namespace.Attr, data []byte,
) (answer wire.WriteResponse, err error) {
	f := all.state.Cluster()
	table := f.Tables[a.Layout.Table].Chains
	c := &f.Chains[table[a.Layout.Chain(0, len(table))]]
	if !c.Writable() {
		return answer, fmt.Errorf("chain %d is not writable: see gopherwood ark status", c.ID)
	}
	_, err = all.peers.Call(ctx, c.Head(), wire.KindWrite, &wire.WriteRequest{
		Request: chain.Request{Client: moveClient, Seq: a.Moving, IssuedAt: int64(a.Moving)}, Chain: c.ID, Version: c.Version, Chunk: wire.ChunkID(a.DataID(), 0),
		Change: chain.Change{Whole: true}, Sum: sum.Of(data), FileSystem: f.ID, Truncations: a.Truncations,
	}, data, &answer, nil)
	return answer, err
}
