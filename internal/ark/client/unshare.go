package client

import (
	"cmp"
	"context"
	"errors"

	"golang.org/x/sync/errgroup"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/buffer"
	"gopherwood/internal/platform/concurrent"
)

// dataID returns the number under which the file's chunks are stored, as far as it knows.
func (f *File) dataID() namespace.Inode { return namespace.Inode(f.data.Load()) }

// unshare precedes a change in place. If the file shares its data with a snapshot or a clone, it gets a copy of them.
func (f *File) unshare(ctx context.Context) error {
	if !f.Reported().Shared {
		return nil
	}
	if err := f.gate.Acquire(ctx, exclusiveWeight); err != nil {
		return err
	}
	defer f.gate.Release(exclusiveWeight)
	return f.unshareExclusive(ctx)
}

// unshareExclusive is unshare for a caller that holds the gate exclusively.
func (f *File) unshareExclusive(ctx context.Context) (err error) {
	for err == nil && f.Reported().Shared {
		err = f.adoptCopy(ctx, &wire.Command{}) // the servers may need none
		if a := f.Reported(); err == nil && a.Shared {
			err = f.copyChunks(ctx, &a)
		}
	}
	return err
}

func (f *File) adoptCopy(ctx context.Context, cmd *wire.Command) error {
	cmd.Op, cmd.Inode = wire.OpUnshare, f.id
	d, err := f.c.Do(ctx, cmd)
	for errors.Is(err, namespace.Busy) && concurrent.Sleep(ctx, busyPause) {
		d, err = f.c.Do(ctx, cmd)
	}
	if err == nil {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.observeOwnLocked(d)
	}
	return err
}

// copyChunks writes the file's data to an unnamed file, from the end and without its holes, and then adopts those.
// After a failure nothing has changed.
func (f *File) copyChunks(ctx context.Context, a *namespace.Attr) error {
	d, s, err := f.c.doInAnySession(ctx, &wire.Command{Op: wire.OpCreateTemp, Inode: f.id})
	if err != nil {
		return err
	}
	temp := f.c.file(d.Files[0], s, true)
	defer temp.Release()
	g, copying := errgroup.WithContext(ctx)
	g.SetLimit(copiesAtOnce)
	for end := a.Length; end > 0 && copying.Err() == nil; end = (end - 1) / f.ChunkBytes() * f.ChunkBytes() {
		if a.KnowsHoles() {
			if end, err = f.WrittenEnd(copying, namespace.Range{End: end}); end == 0 {
				break
			}
		}
		index, length := uint32((end-1)/f.ChunkBytes()), int((end-1)%f.ChunkBytes()+1)
		g.Go(func() error { return f.copyChunk(copying, temp, index, length) })
	}
	if err := cmp.Or(g.Wait(), err, ctx.Err()); err != nil {
		return err
	}
	return f.adoptCopy(ctx, &wire.Command{ID: uint64(temp.id), Edits: a.Edits})
}

func (f *File) copyChunk(ctx context.Context, to *File, index uint32, length int) error {
	data := buffer.Get(length)
	if err := f.Read(ctx, index, 0, data); err != nil {
		return err
	}
	if err := to.Write(ctx, index, chain.Change{Whole: true, Data: data}); err != nil {
		return err // a send may still use the buffer
	}
	buffer.Put(data)
	return nil
}
