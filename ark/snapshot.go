package ark

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"time"

	"gopherwood/internal/ark/client/access"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// Snapshot is a read-only version of a directory, at an ordinary path.
type Snapshot struct {
	Path   string    `json:"path"`
	Source string    `json:"source"` // the path that the directory had
	Time   time.Time `json:"time"`   // the moment that it shows
	Bytes  int64     `json:"bytes"`  // as in Quota, whether or not other files have the same data
	Files  int64     `json:"files"`
}

// Snapshots makes versions of directories that share their data. The first change in place of a shared file copies all
// of that file. Any change of a snapshot fails with [ErrReadOnly].
type Snapshots struct{ c *Client }

// Snapshots returns the file system's snapshots.
func (c *Client) Snapshots() Snapshots { return Snapshots{c} }

// Create makes name a snapshot of a directory, without any snapshots below that. It shows the directory as it is just
// before Create returns, and appears atomically. The caller must be allowed to read all of it.
//
// A file that is open for writing is taken as of its last sync if it is empty or in the metadata. For others Create
// waits some seconds, and then returns a [*RefusedError] that names them.
func (s Snapshots) Create(ctx context.Context, dir, name string) (Snapshot, error) {
	top, err := s.copy(ctx, dir, name, wire.Snapshot)
	if err != nil {
		return Snapshot{}, err
	}
	own, err := s.c.Quotas().above(ctx, top)
	if err != nil || len(own) == 0 {
		return Snapshot{}, pathError("describe the new snapshot", name, cmp.Or(err, ErrRemoved))
	}
	return snapshotOf(own[0]), nil
}

// Clone makes name a writable copy of a snapshot, or of a directory in one. It belongs to the caller, unless that is
// root.
func (s Snapshots) Clone(ctx context.Context, snapshot, name string) error {
	_, err := s.copy(ctx, snapshot, name, 0)
	return err
}

func (s Snapshots) copy(ctx context.Context, from, to string, flags wire.Flags) (namespace.Inode, error) {
	op, user := "clone", s.c.user()
	if flags == wire.Snapshot {
		op = "snapshot"
	}
	source, err := s.c.resolveDir(ctx, from)
	if err == nil && flags == 0 && !source.ReadOnly {
		err = namespace.NoSnapshot
	}
	if err != nil {
		return 0, pathError(op, from, err)
	}
	cmd := &wire.Command{Op: wire.OpBeginCopy, Inode: source.ID, Flags: flags | wire.Opens}
	if cmd.Dir, cmd.Name, err = s.c.parent(ctx, to); err != nil {
		return 0, pathError(op+" into", path.Dir(clean(to)), err)
	}
	if err := user.Permit(ctx, &wire.Command{Op: wire.OpMkdir, Path: clean(to)}); err != nil {
		return 0, pathError(op, to, err)
	}
	if !user.Privileged() {
		cmd.Set = &namespace.Update{UID: &user.UID}
		if err := s.checkReadable(ctx, from, source); err != nil {
			return 0, err
		}
	}
	top, err := s.c.core.CopyTree(ctx, cmd)
	if errors.Is(err, namespace.Busy) {
		return 0, s.nameWriters(ctx, from, source)
	}
	return top, pathError(op+" "+from+" as", to, explainTooMany(err))
}

func (s Snapshots) checkReadable(ctx context.Context, dir string, top *namespace.Attr) error {
	user := s.c.user()
	check := func(name string, a *namespace.Attr) error {
		need := map[namespace.Kind]uint32{namespace.File: unixmode.Read, namespace.Dir: access.ToList}[a.Kind]
		if a.ReadOnly && !top.ReadOnly {
			return fs.SkipDir
		}
		return pathError("read", name, user.Check(a, need))
	}
	if err := check(dir, top); err != nil {
		return err
	}
	return s.c.walk(ctx, clean(dir), top.ID, check)
}

// nameWriters returns the error of a snapshot that has waited in vain.
func (s Snapshots) nameWriters(ctx context.Context, dir string, top *namespace.Attr) error {
	var names []string
	_ = s.c.walk(ctx, clean(dir), top.ID, func(name string, a *namespace.Attr) error { // it only adds to the error
		if a.InFlux() && len(names) < maxNamedFiles {
			names = append(names, fmt.Sprintf("%q", name))
		}
		return nil
	})
	reason := "files are being written: " + strings.Join(names, ", ") + "; close them, or move them elsewhere"
	if len(names) == 0 {
		reason = "files were being written all the time, or a write has failed within the last minute; try again"
	}
	return &RefusedError{"no snapshot was made, because " + reason}
}

// Delete deletes a snapshot for good, which frees the data that no other file has.
func (s Snapshots) Delete(ctx context.Context, name string) error {
	if err := s.c.core.Require(ctx, topology.LevelLeases); err != nil {
		return pathError("delete", name, err)
	}
	return s.c.change(ctx, "delete", name, &wire.Command{Op: wire.OpRemove, Flags: wire.Snapshot})
}

// All returns all snapshots, sorted by path. A path ends with "..." at a directory that the caller may not list.
func (s Snapshots) All(ctx context.Context) ([]Snapshot, error) {
	all, err := s.c.Quotas().list(ctx, func(q *namespace.Quota) bool { return q.Snapshot.At != 0 })
	s.c.user().Redact(ctx, all, func(q *wire.QuotaInfo) *string { return &q.Use.Snapshot.Path })
	return convert(all, snapshotOf), err
}

func snapshotOf(q wire.QuotaInfo) Snapshot {
	return Snapshot{q.Path, q.Use.Snapshot.Path, timeOf(q.Use.Snapshot.At), q.Use.Used.Bytes, q.Use.Used.Files}
}
