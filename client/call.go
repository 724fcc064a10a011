package client

import (
	"cmp"
	"context"
	"encoding/binary"
	"slices"

	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/zk"
)

type callState uint8

const (
	callNew      callState = iota // not submitted
	callQueued                    // in Client.queue
	callSent                      // in Client.sent or Client.auths: its bytes may have left
	callFinished                  // done is closed
)

// call is one request on its way. It is queued, sent and finished, in that order; a connection that is lost may put a
// sent one back into the queue.
type call struct {
	// constant after submit
	op       zk.OpCode
	path     string // as the caller gave it, for errors
	fullPath string // with the chroot
	frame    []byte // length, header with the xid patched in when sent, body
	again    bool   // may be sent twice: it changes nothing, or nothing that doing twice would change
	invalid  error  // the *Error with which submit refuses it, or nil
	pipe     *Pipeline
	watch    *Watch         // to register when the answer comes, or nil
	remove   zk.WatcherType // watches to forget when the answer comes, or 0
	auth     Auth           // of OpAuth
	internal bool           // the client's own: it weighs nothing and nobody waits
	asksAge  bool           // whether the server knows newer operations (older.go)

	// guarded by Client.mu
	xid       int32
	sends     int // times it was sent
	state     callState
	abandoned bool // the caller has gone; the answer is dropped

	// written before done is closed
	done chan struct{}
	body []byte // what follows the reply's header
	err  error  // an *Error; nil when the server said OK
}

const (
	frameHeaderBytes = wire.FrameHeaderSize + 8 // length, xid, type
	xidOffset        = wire.FrameHeaderSize
)

// newCall builds the request's frame. body may be nil. sizeHint is about how long it is.
func newCall(op zk.OpCode, path string, body wire.Record, sizeHint int) *call {
	b := make([]byte, 0, frameHeaderBytes+sizeHint+len(path)+32)
	b = wire.AppendRequest(b, 0, op, body) // submit refuses what is too long
	return &call{op: op, path: path, frame: b, done: make(chan struct{})}
}

func (k *call) setXid(xid int32) {
	k.xid = xid
	binary.BigEndian.PutUint32(k.frame[xidOffset:], uint32(xid))
}

// submit puts the call into the queue. It waits at the bound of pending bytes. The error is complete (an *Error).
func (c *Client) submit(ctx context.Context, k *call) error {
	if k.invalid != nil {
		return k.invalid
	}
	if err := ctx.Err(); err != nil {
		return k.fail(err, false)
	}
	if len(k.frame)-wire.FrameHeaderSize > wire.MaxFrame {
		return k.fail(wire.ErrFrameTooLong, false)
	}
	if err := c.admit(ctx, k); err != nil {
		return k.fail(err, false)
	}
	c.mu.Lock()
	var err error
	switch {
	case c.endErr != nil:
		err = c.endErr
	case c.closing:
		err = ErrClosed
	case k.pipe != nil && k.pipe.broken:
		err = zk.ErrConnectionLoss
	default:
		c.enqueueLocked(k)
	}
	c.mu.Unlock()
	if err != nil {
		c.pending.Release(c.weight(k))
		return k.fail(err, false)
	}
	c.kick()
	return nil
}

// admit takes a call's weight from the bound on pending bytes. Those who must wait get in first come, first served.
func (c *Client) admit(ctx context.Context, k *call) error {
	if c.pending.TryAcquire(c.weight(k)) {
		return nil
	}
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.life, cancel)()
	if c.pending.Acquire(waiting, c.weight(k)) == nil {
		return nil
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	<-c.ended
	return c.Err()
}

// weight is what a call takes of that bound. One that exceeds it takes all, and so is sent alone.
func (c *Client) weight(k *call) int64 {
	if k.internal {
		return 0
	}
	return int64(min(len(k.frame)+callOverheadBytes, c.opts.MaxPendingBytes))
}

func (c *Client) enqueueLocked(k *call) {
	k.state = callQueued
	c.queue.push(k)
}

// kick tells the writer that the queue is not empty.
func (c *Client) kick() { concurrent.Notify(c.wake) }

// await waits for the answer. If ctx ends first the call is abandoned: taken out of the queue, or its answer dropped.
func (c *Client) await(ctx context.Context, k *call) error {
	select {
	case <-k.done:
		return k.err
	case <-ctx.Done():
	}
	c.mu.Lock()
	if k.state == callFinished { // meanwhile; what it came to is about to be there
		c.mu.Unlock()
		<-k.done
		return k.err
	}
	k.abandoned = true
	sent := k.state == callSent
	queued := k.state == callQueued
	if queued {
		k.state = callFinished
		c.queue.remove(k)
	}
	c.mu.Unlock()
	if queued {
		c.pending.Release(c.weight(k))
	}
	return k.fail(ctx.Err(), sent && !k.again)
}

// fail wraps a cause into the call's *Error.
func (k *call) fail(cause error, unknown bool) error {
	return &Error{Op: opName(k.op), Path: k.path, Cause: cause, OutcomeUnknown: unknown}
}

// finish ends the call, which has failed unless cause is nil. The caller holds no lock; the call is in no queue.
func (c *Client) finish(k *call, cause error, unknown bool) {
	c.pending.Release(c.weight(k))
	if cause != nil {
		k.err = k.fail(cause, unknown)
	}
	close(k.done)
}

// abort is finish for a call that gets no answer. Only what may be sent twice is ever queued again.
func (c *Client) abort(k *call, err error) { c.finish(k, err, k.sends > 0 && !k.again) }

// callQueue is a first-in first-out queue that reuses its space.
type callQueue struct {
	items []*call
	head  int
}

func (q *callQueue) push(k *call) {
	if q.head > 0 && len(q.items) == cap(q.items) {
		n := copy(q.items, q.items[q.head:])
		clear(q.items[n:])
		q.items, q.head = q.items[:n], 0
	}
	q.items = append(q.items, k)
}

// pop takes the oldest, or nil.
func (q *callQueue) pop() *call {
	if q.head == len(q.items) {
		return nil
	}
	k := q.items[q.head]
	q.items[q.head] = nil
	q.head++
	if q.head == len(q.items) {
		q.items, q.head = q.items[:0], 0
	}
	return k
}

// remove takes k out, wherever it is.
func (q *callQueue) remove(k *call) {
	if i := slices.Index(q.items[q.head:], k); i >= 0 {
		q.items = slices.Delete(q.items, q.head+i, q.head+i+1)
	}
}

// peek is the oldest, or nil.
func (q *callQueue) peek() *call {
	if q.head == len(q.items) {
		return nil
	}
	return q.items[q.head]
}

// take empties the queue.
func (q *callQueue) take() []*call {
	all := q.all()
	*q = callQueue{}
	return all
}

// all is the queue's present contents, oldest first.
func (q *callQueue) all() []*call { return q.items[q.head:] }

var opNames = map[zk.OpCode]string{
	zk.OpCreate: "create", zk.OpCreate2: "create", zk.OpCreateContainer: "create", zk.OpCreateTTL: "create",
	zk.OpDelete: "delete", zk.OpExists: "exists", zk.OpGetData: "get", zk.OpSetData: "set",
	zk.OpGetACL: "get ACL", zk.OpSetACL: "set ACL", zk.OpGetChildren: "children", zk.OpGetChildren2: "children",
	zk.OpSync: "sync", zk.OpCheck: "check", zk.OpMulti: "multi", zk.OpMultiRead: "multi-read",
	zk.OpAddWatch: "add watch", zk.OpCheckWatches: "check watches", zk.OpRemoveWatches: "remove watches",
	zk.OpAuth: "auth", zk.OpGetEphemerals: "ephemerals", zk.OpGetAllChildrenNumber: "children number",
	zk.OpWhoAmI: "whoami", zk.OpCloseSession: "close",
}

func opName(op zk.OpCode) string { return cmp.Or(opNames[op], op.String()) }
