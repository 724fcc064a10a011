package localapi

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"

	"golang.org/x/sync/semaphore"

	"gopherwood/internal/ark/client/access"
	"gopherwood/internal/ark/client/filecache"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// writer is a file that is open for sequential writing.
type writer struct {
	file      *filecache.Handle
	entry     *access.Entry // where commit links it; nil for an appender
	exclusive bool
	sparse    bool // runs of zeros become holes

	busy   *semaphore.Weighted // is held by a request; an abandoned one may overlap with the next
	offset atomic.Int64        // the bytes that it has accepted; changed while busy
	failed error               // guarded by busy: it is closed, or a new file would have a gap
}

func newWriter(e *access.Entry) *writer { return &writer{entry: e, busy: semaphore.NewWeighted(1)} }

func (w *writer) attr() namespace.Attr { return w.file.Attr() }

func (w *writer) close() {
	_ = w.busy.Acquire(context.Background(), 1) // it cannot fail
	w.failed = errOwnerClosed
	w.busy.Release(1)
	w.file.Close()
}

// openUnnamed creates a file that gets its name at commit.
func openUnnamed(ctx context.Context, c *conn, e *access.Entry, q *request) (w *writer, err error) {
	if q.Mode == "w" {
		if e, err = c.target(ctx, e); err != nil {
			return nil, err
		}
	}
	w = newWriter(e)
	w.exclusive, w.sparse = q.Mode == "x", q.Sparse
	if err := w.checkName(); err != nil {
		return nil, err
	}
	cmd, how := c.creation(e, namespace.File, q.Perm), filecache.Access{Writes: true}
	cmd.Name, cmd.Flags = "", wire.Opens
	old := e.Existing
	replaces := old != nil && old.Kind == namespace.File
	if replaces { // like writing in place, which the caller may do
		*cmd.Set.Mode, *cmd.Set.UID, *cmd.Set.GID = old.Mode&uint32(fs.ModePerm), old.UID, old.GID
	}
	if w.file, _, err = c.s.cache.Create(ctx, cmd, how); err != nil || !replaces {
		return w, err
	}
	w.file.WillReplace(old.Length)
	if old.Xattrs > 0 {
		if err = c.copyUserXattrs(ctx, old.ID, w.attr().ID); err != nil {
			w.close()
		}
	}
	return w, err
}

// copyUserXattrs gives a new file the user.* attributes of the one that it will replace.
func (c *conn) copyUserXattrs(ctx context.Context, from, to namespace.Inode) error {
	list, err := c.s.client.Ask(ctx, &wire.Query{Inode: from, Xattrs: true})
	for i := 0; err == nil && i < len(list.Names); i++ {
		if name := list.Names[i]; strings.HasPrefix(name, "user.") {
			var got *wire.QueryResult
			if got, err = c.s.client.Ask(ctx, &wire.Query{Inode: from, Xattr: name}); err == nil {
				_, err = c.s.client.Do(ctx, &wire.Command{Op: wire.OpSetXattr, Inode: to, Name: name, Value: got.Value})
			}
		}
	}
	if errors.Is(err, fs.ErrNotExist) { // another writer has replaced the file
		return nil
	}
	return err
}

// checkName checks that the file may get its name.
func (w *writer) checkName() error {
	if w.exclusive {
		return w.entry.CheckCreation()
	}
	return w.entry.CheckPut()
}

// openAppender opens a file for appending, and creates it if it is missing.
func openAppender(ctx context.Context, c *conn, q *request) (handle, error) {
	w, how := newWriter(nil), filecache.Access{Writes: true, Appends: true}
	for try := 1; ; try++ {
		found, err := c.caller.Ask(ctx, &wire.Query{Path: q.names[0]}, unixmode.Write)
		switch {
		case err == nil && found.Attr.Kind == namespace.Dir:
			return nil, syscall.EISDIR
		case err == nil:
			w.file, err = c.s.cache.OpenWithAttr(ctx, found.Attr, how)
			return w, err
		case !errors.Is(err, fs.ErrNotExist):
			return nil, err
		}
		e, err := c.findEntry(ctx, q.names[0])
		if err == nil {
			e, err = c.target(ctx, e)
		}
		if err == nil {
			err = e.CheckCreation()
		}
		if err == nil {
			cmd := c.creation(e, namespace.File, q.Perm)
			cmd.Flags = wire.Opens
			w.file, _, err = c.s.cache.Create(ctx, cmd, how)
		}
		if !errors.Is(err, fs.ErrExist) || try == nameTries {
			return w, err
		}
	}
}

func serveWrite(ctx context.Context, c *conn, q *request, _ *response) error {
	w, err := handleAs[*writer](c, q)
	if err != nil {
		return err
	}
	if q.Bytes < 0 || q.Bytes > len(c.buffer.bytes) {
		return refuse(syscall.EINVAL, "the buffer has %d bytes, not %d", len(c.buffer.bytes), q.Bytes)
	}
	return w.write(ctx, c, c.buffer.bytes[:q.Bytes], q.Offset)
}

var zeros [holeStep]byte

// write accepts data. If their offset in the handle's stream is given, it skips what an abandoned request has written.
func (w *writer) write(ctx context.Context, c *conn, data []byte, offset *int64) error {
	if err := w.busy.Acquire(ctx, 1); err != nil {
		return err
	}
	defer w.busy.Release(1)
	if w.failed != nil {
		return w.failed
	}
	if have := w.offset.Load(); offset != nil && (*offset < 0 || *offset > have) {
		return refuse(syscall.EINVAL, "writing is sequential, and the handle has %d bytes, not %d", have, *offset)
	} else if offset != nil {
		data = data[min(have-*offset, int64(len(data))):]
	}
	if w.entry == nil && len(data) > 0 {
		return w.append(ctx, c, data)
	}
	step := writeStep
	if w.sparse {
		step = holeStep
	}
	for part := range slices.Chunk(data, step) {
		if w.sparse && bytes.Equal(part, zeros[:len(part)]) {
			w.offset.Add(int64(len(part)))
			continue
		}
		if err := w.file.Write(ctx, part, w.offset.Load()); err != nil {
			if ctx.Err() == nil {
				w.failed = err
			}
			return err
		}
		w.offset.Add(int64(len(part)))
	}
	return nil
}

// append may be repeated after a refusal, such as that of a quota. A failed write-back is permanent.
func (w *writer) append(ctx context.Context, c *conn, data []byte) error {
	if err := dropPrivileges(ctx, c, w.attr().ID); err != nil {
		return err
	}
	for part := range slices.Chunk(data, appendStep) {
		if err := w.file.Append(ctx, part); err != nil {
			return err
		}
		w.offset.Add(int64(len(part)))
	}
	return nil
}

// dropPrivileges clears the setuid and setgid bits before a write, as the kernel would.
func dropPrivileges(ctx context.Context, c *conn, id namespace.Inode) error {
	if c.caller.Privileged() {
		return nil
	}
	a, err := c.s.client.Stat(ctx, id)
	if set := c.caller.BeforeWrite(&a); err == nil && set != nil {
		_, err = c.s.cache.SetAttr(ctx, id, set)
	}
	return err
}

// commit makes the data durable, and gives an unnamed file its name.
func (w *writer) commit(ctx context.Context, c *conn) error {
	if err := w.busy.Acquire(ctx, 1); err != nil {
		return err
	}
	defer w.busy.Release(1)
	if w.failed != nil {
		return w.failed
	}
	if end := w.offset.Load(); w.sparse && w.attr().Length < end { // it ends with a hole
		if err := w.file.Write(ctx, zeros[:1], end-1); err != nil {
			return err
		}
	}
	e := w.entry
	if err := w.file.Sync(ctx); err != nil || e == nil {
		return err
	}
	if e.Existing != nil { // it may be another user's file by now
		if err := e.Refresh(ctx); err != nil {
			return err
		}
	}
	return place(ctx, e, w.checkName, func(replace bool) error {
		_, err := c.s.client.Do(ctx, &wire.Command{Op: wire.OpLinkAt, Inode: w.attr().ID, Dir: e.Dir.ID, Name: e.Name, Replace: replace, By: c.remover()})
		return err
	})
}
