package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/concurrent"
)

// Buffered is the view of a file for a write buffer. The buffer sends chunks in parallel, so an acknowledged chunk may
// lie beyond a lost one. The reported length therefore covers only what the buffer has marked complete. If this client
// dies, the metadata servers trim the rest.
type Buffered struct{ f *File }

// Buffered returns that view of the file.
func (f *File) Buffered() Buffered { return Buffered{f} }

// Begin has to precede parallel writes, unless the file was opened with wire.Buffered.
func (b Buffered) Begin(ctx context.Context) error {
	if f := b.f; f.temp || f.buffered.Load() {
		return nil
	}
	err := b.f.report(ctx, nil, wire.Buffered)
	b.f.buffered.Store(err == nil)
	return err
}

// Write changes a chunk, durably.
func (b Buffered) Write(ctx context.Context, index uint32, change chain.Change) error {
	_, err := b.f.write(ctx, index, change)
	return err
}

// Complete records that all the buffer's writes that extend the file up to end are durable.
func (b Buffered) Complete(end int64) {
	b.f.mu.Lock()
	defer b.f.mu.Unlock()
	b.f.completeEnd = max(b.f.completeEnd, end)
}

// Discard ends the file at the first byte that the buffer has lost, or at the reported length if that is greater. No
// write may be in flight. It retries until it succeeds, or the session or the client ends.
func (b Buffered) Discard(lost int64) error {
	f, c := b.f, b.f.c
	b.Complete(lost)
	f.mu.Lock()
	wait := time.Until(f.uncertainUntil)
	f.mu.Unlock()
	if f.appends.Load() { // a late write must not hit the next appender's data
		c.sleep(wait)
	}
	for {
		if err := b.discard(); !errors.Is(err, ErrUnknown) || c.ctx.Err() != nil {
			return err
		}
	}
}

func (b Buffered) discard() error {
	f, c := b.f, b.f.c
	if err := f.Sync(c.ctx, nil); err != nil {
		return err
	}
	f.mu.Lock()
	f.unreported, f.end, f.completeEnd = nil, 0, 0
	f.mu.Unlock()
	s := f.writer.Load()
	if s == nil {
		return nil
	}
	d, err := c.doInSession(c.ctx, s, &wire.Command{Op: wire.OpDiscardUnsynced, Inode: f.id, ID: f.number})
	if err == nil {
		f.Observe(d.Files[0])
	}
	return err
}

// mayTrimLocked reports whether a failed writer has left data beyond the length, and this File is the only writer and
// has no data there. It must then trim the excess before writing, or a new hole would expose it.
func (f *File) mayTrimLocked() bool {
	a := &f.attr
	return a.Excess && a.Writers() == 1 && f.writer.Load() != nil && max(f.end, a.Reserved) <= a.Length && !f.uncertain
}

func (f *File) trimExcess(ctx context.Context) error {
	s := f.writer.Load()
	if s == nil {
		return nil
	}
	d, err := f.c.doInSession(ctx, s, &wire.Command{Op: wire.OpDiscardUnsynced, Inode: f.id, Flags: wire.MustExist})
	if errors.Is(err, ErrUnknown) || ctx.Err() != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if err == nil {
		f.observeLocked(d.Files[0])
	}
	f.attr.Excess = false // one attempt is enough; the next command finds a session that has ended
	return nil
}

// Reserve reserves n bytes for an append and returns their offset, which no other appender gets. length is the end of
// the caller's pending writes.
//
// Other appenders wait until the range is reported or discarded. If Reserve has to wait, it calls finish, which must
// report or discard the caller's earlier ranges.
func (b Buffered) Reserve(ctx context.Context, length, n int64, finish func() error) (int64, error) {
	c, began := b.f.c, time.Now()
	for pause := firstWait; ; pause = min(2*pause, lockPoll) {
		at, err := b.reserve(ctx, length, n)
		if !errors.Is(err, namespace.Locked) {
			return at, err
		}
		if time.Since(began) > c.cfg.Timeout+maxAppendStall {
			return 0, fmt.Errorf("%w (another client's append to the file is stalled)", ErrUnknown)
		}
		if err := finish(); err != nil {
			return 0, err
		}
		length = 0
		if !concurrent.Sleep(ctx, pause/2+rand.N(pause/2)) {
			return 0, ctx.Err()
		}
	}
}

func (b Buffered) reserve(ctx context.Context, length, n int64) (offset int64, err error) {
	f := b.f
	f.appends.Store(true)
	err = f.asWriter(ctx, func(s *session) (*wire.Result, error) {
		f.mu.Lock()
		cmd := &wire.Command{Op: wire.OpReserveAppend, Inode: f.id, Truncations: f.truncations, Length: max(length, f.end), Bytes: n}
		f.mu.Unlock()
		cmd.ID = f.number
		cmd.Flags |= wire.Buffered
		d, err := f.c.doInSession(ctx, s, cmd)
		if err == nil {
			offset = d.Offset
			f.Observe(d.Files[0])
			f.buffered.Store(true)
		}
		return d, err
	})
	return offset, err
}
