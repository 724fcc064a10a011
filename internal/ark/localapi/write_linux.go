package localapi

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"syscall"

	"gopherwood/internal/ark/filecache"
	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/unixmode"
	"gopherwood/internal/ark/wire"
)

// writer is a file that is open for sequential writing.
type writer struct {
	file      *filecache.Handle
	entry     *entry // where commit links it; nil for an appender
	exclusive bool
	offset    int64
	failed    error // of a write; the file would have a gap
}

func (w *writer) attr() namespace.Attr { return w.file.Attr() }
func (w *writer) close()               { w.file.Close() }

// openUnnamed creates a file that gets its name at commit.
func openUnnamed(ctx context.Context, c *conn, q *request) (handle, error) {
	e, err := findEntry(ctx, c, q.names[0])
	if err != nil {
		return nil, err
	}
	w := &writer{entry: e, exclusive: q.Mode == "x"}
	if err := w.checkName(); err != nil {
		return nil, err
	}
	cmd := e.creation(namespace.File, q.Perm)
	cmd.Name, cmd.Flags = "", wire.Opens
	if old := e.existing; old != nil && old.Kind == namespace.File { // like writing in place, which the caller may do
		*cmd.Set.Mode, *cmd.Set.UID, *cmd.Set.GID = old.Mode&uint32(fs.ModePerm), old.UID, old.GID
	}
	w.file, _, err = c.s.cache.Create(ctx, cmd, filecache.Access{Writes: true})
	return w, err
}

// checkName checks that the file may get its name.
func (w *writer) checkName() error {
	switch e := w.entry; {
	case w.exclusive || e.existing == nil:
		return e.checkCreation()
	case e.existing.Kind == namespace.Dir:
		return syscall.EISDIR
	}
	if err := w.entry.c.caller.check(w.entry.existing, unixmode.Write); err != nil {
		return err
	}
	return w.entry.checkChange()
}

// openAppender opens a file for appending, and creates it if it is missing.
func openAppender(ctx context.Context, c *conn, q *request) (handle, error) {
	w, how := &writer{}, filecache.Access{Writes: true, Appends: true}
	for try := 1; ; try++ {
		found, err := c.lookup(ctx, wire.Query{Path: q.names[0]}, unixmode.Write)
		if err == nil {
			w.file, err = appendTo(ctx, c, &found.Attr, how)
			return w, err
		} else if !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		e, err := findEntry(ctx, c, q.names[0])
		if err == nil {
			err = e.checkCreation()
		}
		if err == nil {
			cmd := e.creation(namespace.File, q.Perm)
			cmd.Flags = wire.Opens
			w.file, _, err = c.s.cache.Create(ctx, cmd, how)
		}
		if !errors.Is(err, fs.ErrExist) || try == nameTries {
			return w, err
		}
	}
}

func appendTo(ctx context.Context, c *conn, a *namespace.Attr, how filecache.Access) (*filecache.Handle, error) {
	if a.Kind == namespace.Dir {
		return nil, syscall.EISDIR
	}
	return c.s.cache.OpenWithAttr(ctx, *a, how)
}

func serveWrite(ctx context.Context, c *conn, q *request, _ *response) error {
	w, err := handleAs[*writer](&c.handles, q.Handle)
	if err != nil {
		return err
	}
	if q.Bytes < 0 || q.Bytes > len(c.buffer.bytes) {
		return refuse(syscall.EINVAL, "the buffer has %d bytes, not %d", len(c.buffer.bytes), q.Bytes)
	}
	if w.entry == nil && w.failed == nil {
		w.failed = dropPrivileges(ctx, c, w.attr().ID)
	}
	for part := range slices.Chunk(c.buffer.bytes[:q.Bytes], writeStep) {
		switch {
		case w.failed != nil:
		case w.entry == nil:
			w.failed = w.file.Append(ctx, part)
		default:
			w.failed = w.file.Write(ctx, part, w.offset)
			w.offset += int64(len(part))
		}
	}
	return w.failed
}

// dropPrivileges clears the setuid and setgid bits before a write, as the kernel would.
func dropPrivileges(ctx context.Context, c *conn, id namespace.Inode) error {
	if c.caller.UID == 0 {
		return nil
	}
	a, err := c.s.client.Stat(ctx, id)
	if mode := unixmode.WithoutPrivileges(a.Mode); err == nil && mode != a.Mode {
		_, err = c.s.cache.SetAttr(ctx, id, &namespace.Update{Mode: &mode})
	}
	return err
}

// commit makes the data durable, and gives an unnamed file its name.
func (w *writer) commit(ctx context.Context) error {
	if w.failed != nil {
		return w.failed
	}
	e := w.entry
	if err := w.file.Sync(ctx); err != nil || e == nil {
		return err
	}
	if e.existing != nil { // it may be another user's file by now
		if err := e.refresh(ctx); err != nil {
			return err
		}
	}
	return e.place(ctx, w.checkName, func(replace bool) error {
		_, err := e.c.s.client.Do(ctx, &wire.Command{Op: wire.OpLinkAt, Level: topology.LevelBatched, Inode: w.attr().ID, Dir: e.dir.ID, Name: e.name, Replace: replace, By: e.c.remover()})
		return err
	})
}
