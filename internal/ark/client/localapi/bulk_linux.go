package localapi

import (
	"context"
	"os"
	"sync/atomic"
	"syscall"

	"golang.org/x/sync/errgroup"

	"gopherwood/internal/ark/client/access"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// changeAll makes a change for each path, several at a time so that they share commits. It starts no more after a
// failure. The last one waits for all others, so it can mark them as complete.
func (c *conn) changeAll(ctx context.Context, paths []string, r *response, change func(int, *access.Entry) error) {
	entries, errs := c.caller.Entries(ctx, paths)
	var failed atomic.Bool
	var g errgroup.Group
	g.SetLimit(changesAtOnce)
	for i, e := range entries {
		if i == len(entries)-1 {
			_ = g.Wait() // errors go to errs
		}
		switch {
		case failed.Load():
			errs[i] = syscall.ECANCELED
		case errs[i] != nil:
			failed.Store(true)
		default:
			g.Go(func() error {
				if errs[i] = change(i, e); errs[i] != nil {
					failed.Store(true)
				}
				return nil
			})
		}
	}
	_ = g.Wait()
	for i, err := range errs {
		if err != nil {
			r.fail(i, err)
		}
	}
}

// servePut publishes whole files, whose data follow each other in the buffer.
func servePut(ctx context.Context, c *conn, q *request, r *response) error {
	if (q.Mode != "w" && q.Mode != "x") || len(q.Sizes) != len(q.names) {
		return refuse(syscall.EINVAL, "put needs the mode w or x, and a size for each path")
	}
	data, rest := make([][]byte, len(q.Sizes)), c.buffer.bytes
	for i, size := range q.Sizes {
		if size < 0 || size > len(rest) {
			return refuse(syscall.EINVAL, "the sizes do not fit into the buffer of %d bytes", len(c.buffer.bytes))
		}
		data[i], rest = rest[:size], rest[size:]
	}
	c.changeAll(ctx, q.names, r, func(i int, e *access.Entry) error {
		w, err := openUnnamed(ctx, c, e, q)
		if err != nil {
			return err
		}
		defer w.close()
		if err := w.write(ctx, c, data[i], nil); err != nil {
			return err
		}
		return w.commit(ctx, c)
	})
	return nil
}

func serveUnlinkAll(ctx context.Context, c *conn, q *request, r *response) error {
	c.changeAll(ctx, q.names, r, func(_ int, e *access.Entry) error { return c.remove(ctx, e, 0) })
	return nil
}

var errRemoveSingly = refuse(syscall.ENOTSUP, "this user has to remove the entries of the directory first")

// serveRemoveTree removes a directory with its contents in one command.
//
// Between the check and that command, the caller could move a protected directory into the tree. So this is only for
// root and for this process's own user, who could send the command themselves.
func serveRemoveTree(ctx context.Context, c *conn, q *request, _ *response) error {
	e, err := c.findEntry(ctx, q.names[0])
	if err == nil {
		err = e.CheckRemoval()
	}
	switch {
	case err != nil:
		return err
	case e.Existing.Kind != namespace.Dir:
		return syscall.ENOTDIR
	case c.caller.UID != 0 && (int(c.caller.UID) != os.Geteuid() || c.caller.CheckEmptying(ctx, e.Existing) != nil):
		return errRemoveSingly
	}
	_, err = c.s.client.Do(ctx, &wire.Command{Op: wire.OpRemove, Path: e.Path, All: true, By: c.remover()})
	return err
}
