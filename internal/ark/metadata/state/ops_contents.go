package state

import (
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// open opens a file for writing.
func (t txn) open(c *wire.Command) *wire.Result {
	a, err := t.addWriter(c)
	if err == nil {
		namespace.RecoveryOf(t.names).Seal(a.ID, false)
		t.caches().Use(t.now, a.ID) // clients report only their readers
		t.trimRestored(&a, 1)
	}
	return reply(a, err)
}

func (t txn) trimRestored(a *namespace.Attr, writers uint32) {
	if t.cluster.Level >= topology.LevelLeases {
		t.contents().TrimRestored(a, writers)
	}
}

func (t txn) addWriter(c *wire.Command) (namespace.Attr, error) {
	if opensByInode(c) {
		return t.pins().Open(sessionOf(c), c.Inode)
	}
	a, err := t.find(c.Path)
	if err != nil {
		return a, err
	}
	return t.names.Open(sessionOf(c), a.ID)
}

func opensByInode(c *wire.Command) bool { return c.Inode != 0 && declaresPOSIX(c) }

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
	if err == nil && c.Length > before.Length {
		t.trimRestored(&before, 0) // the client then waits for that, and asks again
	}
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
