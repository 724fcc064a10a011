package masters

import (
	"errors"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

// Errors for clients below topology.LevelPOSIX, which know nothing of truncation.
var (
	errTruncated = errors.New("another client has truncated the file, so that what was written since it was opened may be lost: open it again")
	errTrimming  = errors.New("another client is truncating the file: try again")
)

// open opens a file for writing.
func (t txn) open(c *wire.Command) *wire.Result {
	a, err := t.addWriter(c)
	if err == nil && t.cluster.Level >= topology.LevelIntegrity {
		namespace.RecoveryOf(t.names).Seal(a.ID, false)
	}
	return reply(a, err)
}

func (t txn) addWriter(c *wire.Command) (namespace.Attr, error) {
	if opensByInode(c) {
		return t.pins().Open(sessionOf(c), c.Inode)
	}
	a, err := t.find(c.Path)
	switch {
	case err != nil:
		return a, err
	case a.TrimTo != 0 && c.Level < topology.LevelPOSIX:
		return a, errTrimming
	}
	return t.names.Open(sessionOf(c), a.ID)
}

func opensByInode(c *wire.Command) bool { return c.Inode != 0 && c.Level >= topology.LevelPOSIX }

// extend raises a file's length, unless it was truncated since the client opened it. From topology.LevelPOSIX on,
// clients use sync instead.
func (t txn) extend(c *wire.Command) *wire.Result {
	a, err := t.names.Extend(t.now, c.Inode, c.Length, c.Truncations)
	return t.extended(c, a, err)
}

// close is extend, and closes the file.
func (t txn) close(c *wire.Command) *wire.Result {
	a, err := t.names.Extend(t.now, c.Inode, c.Length, c.Truncations)
	if err == nil {
		err = t.contents().Close(sessionOf(c), c.Inode)
	}
	return t.extended(c, a, err)
}

// extended records the ranges that an extend or a close reports as written.
func (t txn) extended(c *wire.Command, a namespace.Attr, err error) *wire.Result {
	truncated := a.Truncations != c.Truncations
	if err == nil && truncated && c.Length > 0 && t.cluster.Level >= topology.LevelPOSIX {
		err = errTruncated
	}
	if err != nil || truncated || t.cluster.Level < topology.LevelIntegrity {
		return reply(a, err)
	}
	if t.cluster.Level >= topology.LevelPOSIX {
		t.contents().Edited(c.Inode)
	}
	for _, r := range c.Written {
		t.written().Add(c.Inode, r)
	}
	if c.Level < topology.LevelIntegrity && c.Length > 0 && !t.written().Covers(c.Inode, namespace.Range{End: c.Length}) {
		t.unmapped++
	}
	return reply(a, nil)
}

// sync records a client's report: the length and the ranges that it has written. The data are already durable.
func (t txn) sync(c *wire.Command) *wire.Result {
	before, err := t.pins().Stat(c.Inode)
	if err == nil && c.Flags&wire.Edited != 0 {
		err = t.contents().Report(before.ID, c.Truncations, c.Length, c.Written)
	}
	return t.applySetAndClose(c, before, err)
}

// truncate sets a file's length. Its chunks are trimmed afterwards, by the client or the leader, until finishTruncate.
func (t txn) truncate(c *wire.Command) *wire.Result {
	before, err := t.pins().Stat(c.Inode)
	if err == nil {
		err = t.contents().Truncate(before.ID, c.Length, c.Bytes, uint32(c.Count))
	}
	return t.applySetAndClose(c, before, err)
}

// applySetAndClose completes a sync or a truncate, which may also set attributes and close the file.
func (t txn) applySetAndClose(c *wire.Command, before namespace.Attr, err error) *wire.Result {
	if err == nil && c.Set != nil {
		_, err = t.names.Set(t.now, before.ID, c.Set.Apply)
	}
	if err == nil && c.Flags&wire.Closes != 0 {
		err = t.contents().Close(sessionOf(c), before.ID)
	}
	d := t.describe(c, err, c.Inode)
	d.Edits = before.Edits
	return d
}

func (t txn) finishTruncate(c *wire.Command) *wire.Result {
	return t.describe(c, t.contents().FinishTruncate(c.Inode, c.Truncations), c.Inode)
}

// recoverLength records what was found in the chunks of a file whose writer has died.
func (t txn) recoverLength(c *wire.Command) *wire.Result {
	return t.describe(c, t.contents().RecoverLength(c.Inode, c.Truncations, c.ID, c.Written), c.Inode)
}

// reserveAppend allocates the range of an append.
func (t txn) reserveAppend(c *wire.Command) *wire.Result {
	var offset int64
	var err error
	if c.Flags&wire.Buffered == 0 {
		offset, err = t.contents().Reserve(c.Inode, c.Truncations, c.Length, c.Bytes)
	} else {
		offset, err = t.contents().ReserveExclusive(appenderOf(c), c.Inode, c.Truncations, c.Length, c.Bytes)
	}
	d := t.describe(c, err, c.Inode)
	d.Offset = offset
	return d
}

// discardUnsynced drops what a failed writer has written or reserved beyond the file's length.
func (t txn) discardUnsynced(c *wire.Command) *wire.Result {
	if c.Flags&wire.MustExist != 0 {
		t.contents().TrimIfSoleWriter(sessionOf(c), c.Inode)
		return t.describe(c, nil, c.Inode)
	}
	return t.describe(c, t.contents().Discard(appenderOf(c), c.Inode), c.Inode)
}

func appenderOf(c *wire.Command) namespace.Appender {
	return namespace.Appender{Session: sessionOf(c), Number: c.ID}
}
