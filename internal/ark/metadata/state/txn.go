package state

import (
	"cmp"
	"errors"
	"fmt"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/engine/replica"
)

// txn applies one committed command, with the state locked. Handlers must be deterministic. Nothing is rolled back, so one
// that fails must leave the state consistent.
type txn struct {
	*State
	now   int64 // for the times of files, in milliseconds
	ahead int64 // by which a wrong clock has left the log's time ahead of that
}

// newTxn takes the times of files from the leader's clock, which recovers from having been ahead.
func newTxn(s *State, c *replica.Command) txn {
	now := cmp.Or(c.ClockMs, c.TimeMs)
	return txn{s, now, c.TimeMs - now}
}

// logged returns the log's time, which never steps back. Leases, versions and identifiers go by it.
func (t txn) logged() int64 { return t.now + t.ahead }

// do runs a command's handler, and the bookkeeping that its row asks for.
func (t txn) do(c *wire.Command) *wire.Result {
	op, known := operations[c.Op]
	switch {
	case !known:
		return t.halt(fmt.Errorf("command %d is unknown", c.Op))
	case op.effect == addsFiles && t.cluster.MetadataFull:
		return &wire.Result{Error: namespace.NoSpace}
	case t.misleads(c):
		return reply(namespace.Attr{}, namespace.StillShared)
	}
	t.trash().SetRemover(t.removerOf(c), t.cluster.Level >= topology.LevelLeases)
	d := op.apply(t, c)
	if d.Error != 0 || d.Text != "" {
		return d
	}
	if len(d.Files) > 0 && d.Files[0].Kind == namespace.File {
		d.Room = t.roomOf(d.Files[0].ID)
	}
	if op.effect >= changesFiles && c.Session != 0 {
		t.lineage.Changes++
	}
	if op.effect >= usesFiles && (c.Session != 0 || op.from&fromLeader != 0) {
		t.noteUse(c, d)
	}
	return d
}

// noteUse marks a buffered writer, and advances lineage.WrittenBy.
//
// That is a Lamport clock. Reports raise it to the time of their chunks, and writers start after it. So a chunk that is later
// than the value in a backup was written after that backup.
func (t txn) noteUse(c *wire.Command, d *wire.Result) {
	if c.Flags&wire.Buffered != 0 && len(d.Files) > 0 {
		t.contents().Buffer(sessionOf(c), d.Files[0].ID)
	}
	logged := (t.logged() + 1) * microseconds
	t.lineage.WrittenBy = max(t.lineage.WrittenBy, logged, min(c.Time, max(t.reservedUntil, logged)+maxWriterLead.Microseconds()))
	d.After = t.lineage.WrittenBy + 1
}

func (t txn) contents() namespace.Contents {
	c := t.contentsAt(t.logged())
	c.Now = t.now
	return c
}

// contentsAt gives access to the lengths and written ranges of files. Readers may pass any time.
func (v *value) contentsAt(now int64) namespace.Contents {
	stamp := max(uint64(now), v.cluster.Epoch*1000) * microseconds
	return namespace.Contents{
		Tree: v.names, Now: now, Stamp: stamp, Epoch: v.cluster.Epoch,
		Reaches: v.recordsReach(),
	}
}

func (v *value) written() namespace.Written { return namespace.WrittenOf(v.names) }

func (v *value) pins() namespace.Pins { return namespace.PinsOf(v.names) }

func sessionOf(c *wire.Command) namespace.Session { return namespace.Session(c.Session) }

// reply is the result of a command that concerns at most one inode.
func reply(a namespace.Attr, err error) *wire.Result {
	d := &wire.Result{}
	if a.ID != 0 {
		d.Files = []namespace.Attr{a}
	}
	d.Error, d.Text = splitError(err)
	return d
}

// describe is the result of a command that names inodes by number. It has the current attributes of the given inodes and of the
// command's directories, so that a mount can update its cache; after an error, only those of the first.
func (t txn) describe(c *wire.Command, err error, ids ...namespace.Inode) *wire.Result {
	d := &wire.Result{}
	for _, id := range append(ids, c.Dir, c.ToDir) {
		if id == 0 || err != nil && len(d.Files) > 0 {
			continue
		}
		if a, missing := t.names.Stat(id); missing == nil {
			t.contents().Describe(&a)
			d.Files = append(d.Files, a)
		}
	}
	d.Error, d.Text = splitError(err)
	return d
}

// splitError returns an error's code if it has one, and otherwise its text.
func splitError(err error) (namespace.Error, string) {
	if e, ok := errors.AsType[namespace.Error](err); ok {
		return e, ""
	}
	return 0, errorText(err)
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
