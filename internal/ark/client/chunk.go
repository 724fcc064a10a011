package client

import (
	"context"
	"errors"
	"io/fs"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/sum"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// Why an attempt has failed.
var (
	errNoReplica = errors.New("no replica is available: see gopherwood ark status")
	errReadOnly  = errors.New("only one replica is up to date, and a write needs two: start the missing servers, see gopherwood ark status")
	errShort     = errors.New("the write starts beyond the end of the chunk")
	errEvicted   = errors.New("the replica was removed from its chain")
	errSlow      = errors.New("the replica was much slower than the others")
	errChecksum  = errors.New("the data was corrupted in transit: check the network and the memory of both machines")
	errLate      = errors.New("the write expired in transit: the network must carry a chunk within two minutes")
	errExpired   = errors.New("the write lease expired in transit: the network must carry a chunk within 40 seconds")
)

// chain returns the current chain of a chunk, and a channel that is closed when the topology changes.
func (c *Client) chain(l namespace.Layout, index uint32) (topology.Chain, <-chan struct{}) {
	f, changed := c.router.Cluster()
	if int(l.Table) >= len(f.Tables) {
		return topology.Chain{}, changed
	}
	t := f.Tables[l.Table].Chains
	return f.Chains[t[l.Chain(uint64(index), len(t))]], changed
}

// acquireChannel acquires the channel for a chunk's writes. A chunk always uses the same channel, because disks keep
// deduplication state for each channel that has recently written it.
func (c *Client) acquireChannel(ctx *wire.IdleContext, id namespace.Inode, index uint32) (*channel, error) {
	ch := c.writes[(uint64(id)*31+uint64(index))%channels]
	if err := c.uploads.await(ctx, ch.free); err != nil {
		return nil, err
	}
	ch.seq++
	return ch, nil
}

// write applies a change to a chunk exactly once. It returns errShort if the chunk is shorter than w.MinLength.
func (c *Client) write(parent context.Context, f *File, index uint32, w *wire.WriteRequest) (err error) {
	ctx, cancel := c.opContext(parent)
	defer cancel()
	ctx.ReportTo(&c.uploads.progress)
	s := f.writer.Load()
	if s == nil {
		return fs.ErrClosed
	}
	ch, err := c.acquireChannel(ctx, f.id, index)
	if err != nil {
		return err
	}
	defer func() { ch.free <- struct{}{} }()
	w.Request = chain.Request{Client: s.id<<16 | uint64(ch.number), Seq: ch.seq}
	w.Sum, w.FileSystem = sum.Of(w.Change.Data), c.Cluster().ID
	r, sent := retry{c: c}, 0 // sent counts the attempts that may have been applied
	defer func() {
		if sent > 0 && errors.Is(err, ErrUnknown) {
			f.markUncertain()
		}
	}()
	for expired := false; ; {
		if err := c.keepLease(ctx, s, expired); err != nil {
			return err
		}
		var changed <-chan struct{}
		var answer wire.WriteResponse
		if err := r.attempt(ctx, &c.uploads, len(w.Change.Data), func() (delivered int) {
			if sent == 0 { // as late as possible: storage refuses requests older than it remembers
				w.Request.IssuedAt = c.time.Load()
			}
			if !f.temp {
				w.Expires = s.lease.Load()
			}
			if changed, err = c.sendWrite(ctx, f.layout, index, w, &answer); err == nil && answer.Outcome == chain.OK {
				delivered = len(w.Change.Data)
				c.identity.written.Add(int64(delivered))
			}
			return delivered
		}); err != nil {
			return err
		}
		if !errors.Is(err, wire.ErrNotSent) && !errors.Is(err, errNoReplica) && !errors.Is(err, errReadOnly) {
			sent++
		}
		c.observeTime(answer.Time)
		var refusal *wire.Refusal
		switch expired = answer.Outcome == chain.Expired; {
		case errors.As(err, &refusal) && refusal.Code != wire.NotReady:
			return err
		case err != nil || answer.Outcome == chain.Moved || answer.Outcome == chain.Busy: // retry
		case expired:
			sent, err = 0, errExpired // no attempt so far can be applied any more
		case answer.Outcome == chain.Late && (sent == 1 || c.cfg.Timeout > dedupWindow): // not applied, or so long ago that it may be repeated
			ch.seq++
			w.Request.Seq, sent, err = ch.seq, 0, errLate
		case answer.NoSpace && r.spent < fullWait: // it was not applied
			sent, err = 0, ErrNoSpace
		default:
			return writeErrorOf(&answer)
		}
		r.chain, _ = c.chain(f.layout, index)
		if err := r.backoff(ctx, changed, err); err != nil {
			return err
		}
	}
}

// writeErrorOf returns the error in a final response, or nil if the write succeeded.
func writeErrorOf(answer *wire.WriteResponse) error {
	switch {
	case answer.NoSpace:
		return ErrNoSpace
	case answer.Lost:
		return ErrDamaged
	case answer.Short:
		return errShort
	case answer.Outcome == chain.Late:
		return ErrUnknown
	}
	return nil
}

// keepLease returns ErrSession if the session has ended. It renews the write lease if that has expired.
func (c *Client) keepLease(ctx context.Context, s *session, expired bool) error {
	if s.ended.Load() {
		return ErrSession
	}
	if !expired {
		return nil
	}
	_, err := c.send(ctx, s, &wire.Command{Op: wire.OpKeepAlive})
	return err
}

// sendWrite sends a write to the head of its chain, once. The returned channel is closed when the topology changes.
func (c *Client) sendWrite(ctx context.Context, l namespace.Layout, index uint32, w *wire.WriteRequest, answer *wire.WriteResponse) (<-chan struct{}, error) {
	at, changed := c.chain(l, index)
	w.Chain, w.Version = at.ID, at.Version
	if at.Head() != 0 && !at.Writable() {
		return changed, errReadOnly
	}
	_, err := c.Call(ctx, at.Head(), wire.KindWrite, w, w.Change.Data, answer, nil)
	if err != nil {
		c.router.NoteFailedWrite(at.Head().Slot().Server())
	}
	return changed, err
}

// Call is wire.Link.Call to a target, which may be 0, and implements settle.Backend. The call fails when the target
// stops serving.
func (c *Client) Call(
	ctx context.Context, t topology.TargetID, k wire.Kind, v any, data []byte, answer any, into []byte,
) (int, error) {
	one, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	return c.callWhileServing(one, cancel, t, k, v, data, answer, into)
}

// callWhileServing is Call with a context that belongs to this call, and that cancel ends.
func (c *Client) callWhileServing(one context.Context, cancel context.CancelCauseFunc, t topology.TargetID, k wire.Kind, v any, data []byte, answer any, into []byte) (int, error) {
	link := c.router.Server(t.Slot().Server())
	if t == 0 || link == nil {
		return 0, errNoReplica
	}
	defer context.AfterFunc(c.router.WhileServing(t), func() { cancel(errEvicted) })()
	n, err := link.Call(one, k, v, data, answer, into)
	if errors.Is(err, context.Canceled) {
		err = context.Cause(one)
	}
	return n, err
}

// read reads from a chunk into p. It returns fewer bytes at the end of the chunk. The version is zero if there is none.
func (c *Client) read(
	parent context.Context, f *File, index uint32, off int64, p []byte, suspect topology.TargetID,
) (n int, version chain.Version, err error) {
	ctx, cancel := c.opContext(parent)
	defer cancel()
	ctx.ReportTo(&c.downloads.progress)
	q := &wire.ReadRequest{
		Chunk: wire.ChunkID(f.dataID(), index), Offset: off, Bytes: len(p), FileSystem: c.Cluster().ID,
		Unverified: true,
	}
	r, idleLimit := retry{c: c}, c.readAttemptTime()
	var avoid, damaged []topology.TargetID
	for {
		var (
			at      topology.Chain
			changed <-chan struct{}
			t       topology.TargetID
			answer  wire.ReadResponse
		)
		if err := r.attempt(ctx, &c.downloads, len(p), func() int {
			at, changed = c.chain(f.layout, index)
			t, q.Chain, q.Version = c.pickReplica(at, len(p), avoid, suspect), at.ID, at.Version
			n, err = c.readReplica(ctx, at, t, idleLimit, r.last == nil && suspect == 0, q, &answer, p)
			return n
		}); err != nil {
			return 0, version, err
		}
		c.observeTime(answer.Time)
		r.chain = at
		switch {
		case t == 0 && len(damaged) > 0 && len(damaged) == len(avoid):
			return 0, version, ErrDamaged
		case t == 0:
			if len(avoid) > 0 && errors.Is(r.last, context.DeadlineExceeded) { // all replicas may just be slow
				idleLimit = min(2*idleLimit, c.cfg.Timeout, defaultTimeout)
			}
			avoid, damaged = nil, nil
		case errors.Is(err, wire.ErrForbidden):
			return 0, version, err
		case err != nil:
			if r.last, avoid = err, append(avoid, t); ctx.Err() != nil {
				return 0, version, r.timedOut()
			}
			continue
		case answer.Overwritten: // without a restore, the server has yet to learn that the file was accepted
			if err := c.router.Refresh(ctx); err != nil || len(c.Cluster().Restores) > 0 {
				return 0, version, ErrOverwritten
			}
		case answer.Lost:
			avoid, damaged = append(avoid, t), append(damaged, t)
			continue
		case answer.Outcome != chain.OK: // retry
		case sum.Of(p[:n]) != answer.Sum:
			c.reportMismatch(ctx, t, *q, p)
			r.last, avoid = errChecksum, append(avoid, t)
			continue
		default:
			c.identity.read.Add(int64(n))
			return n, answer.Version, nil
		}
		if err := r.backoff(ctx, changed, nil); err != nil {
			return 0, version, err
		}
	}
}

// readReplica sends a read to one replica. If hedged, it gives up when that is much slower than the others.
func (c *Client) readReplica(
	ctx context.Context, at topology.Chain, t topology.TargetID, idleLimit time.Duration, hedged bool,
	q *wire.ReadRequest, answer *wire.ReadResponse, p []byte,
) (int, error) {
	link := c.router.Server(t.Slot().Server())
	if link == nil {
		return 0, errNoReplica
	}
	one := wire.WithIdleTimeout(ctx, idleLimit+link.Delay())
	defer one.Cancel()
	if len(p) == 0 { // its time is that of the link's queue, by which a busy server would be reported as slow
		return c.callWhileServing(one, one.CancelCause, t, wire.KindRead, q, nil, answer, p)
	}
	measured := c.router.Reads.Begin(t.Slot().Server(), len(p))
	if hedged {
		c.hedge(measured, one, at, t)
	}
	n, err := c.callWhileServing(one, one.CancelCause, t, wire.KindRead, q, nil, answer, p)
	measured.End(err == nil && answer.Outcome == chain.OK)
	if err != nil {
		return 0, err
	}
	return n, nil
}

// reportMismatch has a replica verify a range whose data did not match their checksum, so that it repairs them if its
// disk is the cause. It overwrites p.
func (c *Client) reportMismatch(parent context.Context, t topology.TargetID, q wire.ReadRequest, p []byte) {
	ctx := wire.WithIdleTimeout(parent, c.readAttemptTime())
	defer ctx.Cancel()
	q.Unverified = false
	_, _ = c.Call(ctx, t, wire.KindRead, &q, nil, nil, p) // on failure, the next read or the scrub finds it
}

// readAttemptTime is how long a read waits for one replica. A short Config.Timeout must leave time for another.
func (c *Client) readAttemptTime() time.Duration { return min(readTry, c.cfg.Timeout/2) }
