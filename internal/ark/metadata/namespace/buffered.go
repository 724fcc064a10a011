package namespace

// A buffered writer sends a file's chunks in parallel, after write(2) has returned. If it fails, the chunks beyond the
// length can have gaps that are indistinguishable from holes. They are therefore excess: they do not extend the file,
// and are trimmed as soon as no other writer may have data there.

// Buffer notes that a session, which has a file open for writing, buffers its writes.
func (c Contents) Buffer(s Session, id Inode) {
	if o, ok := c.Tree.opened.Get(Opened{Session: s, ID: id}); ok && !o.Buffered {
		o.Buffered = true
		c.Tree.opened.Set(o)
	}
}

// Discard drops what a live writer has written or reserved beyond the length.
func (c Contents) Discard(by Appender, id Inode) error {
	if _, err := c.writable(id, 0); err != nil {
		return err
	}
	c.Tree.edit(id, func(a *Attr) {
		a.Excess, a.Edits = !a.Shared, c.next(a.Edits)
		a.releaseAppendLock(func(o Appender) bool { return o == by })
	})
	c.TrimIfSoleWriter(by.Session, id)
	return nil
}

// TrimIfSoleWriter trims a file's excess if s is its only writer. s must have no data beyond the length.
func (c Contents) TrimIfSoleWriter(s Session, id Inode) {
	if _, open := c.Tree.opened.Get(Opened{Session: s, ID: id}); open {
		c.trimExcess(id, 1)
	}
}

// trimExcess begins a truncation to the current length, unless the file has more than the given number of writers.
func (c Contents) trimExcess(id Inode, writers uint32) {
	if a, err := c.file(id, 0); err == nil && a.Excess && a.Writers() <= writers && a.Recover == 0 && (a.Nlink+a.Open > 0 || c.Tree.inTrash(id)) {
		WrittenOf(c.Tree).Truncate(id, a.Length)
		c.Tree.edit(id, func(a *Attr) {
			c.extendReach(a, a.MaxLength())
			a.Excess, a.Truncations, a.TrimTo, a.Edits, a.Mapped = false, c.next(a.Truncations), a.MaxLength(), c.next(a.Edits), true
		})
	}
}

// Close is [Tree.Close] for a file that may have excess.
func (c Contents) Close(s Session, id Inode) error {
	err := c.Tree.Close(s, id)
	c.trimExcess(id, 0)
	return err
}

// CloseSession closes up to limit files of an ended session, and reports whether there are more.
func (c Contents) CloseSession(s Session, limit int) (more bool) {
	all, more := c.Tree.openedBy(s, limit)
	for _, o := range all {
		c.Tree.close(o, o.Count)
		c.trimExcess(o.ID, 0)
	}
	return more
}

// Appender identifies one open handle of a file.
type Appender struct {
	Session Session `cbor:"1,keyasint,omitempty"`
	Number  uint64  `cbor:"2,keyasint,omitempty"` // within the session
}

// AppendLock serializes appends to a file. Only one appender has ranges beyond the length, so that its failure leaves
// no gap. The value is immutable.
type AppendLock struct {
	Holder    Appender `cbor:"1,keyasint,omitzero"`  // of the ranges from Length to Reserved; zero: they are an older client's
	Next      Appender `cbor:"2,keyasint,omitzero"`  // the first waiter
	RefusedAt int64    `cbor:"3,keyasint,omitempty"` // when Next was last refused
}

func (a *Attr) appendLock() AppendLock {
	if a.AppendLock == nil {
		return AppendLock{}
	}
	return *a.AppendLock
}

func (a *Attr) setAppendLock(t AppendLock) {
	if a.AppendLock = nil; t != (AppendLock{}) {
		a.AppendLock = &t
	}
}

// releaseAppendLock drops the reserved ranges and the queue position of appenders that have gone.
func (a *Attr) releaseAppendLock(gone func(Appender) bool) {
	t := a.appendLock()
	if gone(t.Holder) {
		t.Holder, a.Reserved = Appender{}, 0
	}
	if gone(t.Next) {
		t.Next, t.RefusedAt = Appender{}, 0
	}
	a.setAppendLock(t)
}

// ReserveExclusive is [Contents.Reserve], but returns Locked while another appender holds the append lock or waits for
// it. length includes the ranges that this appender has reserved before.
func (c Contents) ReserveExclusive(by Appender, id Inode, truncations uint64, length, n int64) (int64, error) {
	a, err := c.file(id, length)
	if err != nil {
		return 0, err
	}
	t, pending := a.appendLock(), a.Reserved > a.Length
	yields := t.Next != Appender{} && t.Next != by && c.Now-t.RefusedAt < appendWaiterTimeoutMs
	if yields || pending && t.Holder != by && t.Holder != (Appender{}) {
		if t.Next, t.RefusedAt = by, c.Now; !yields {
			c.Tree.edit(id, func(a *Attr) { a.setAppendLock(t) })
		}
		return 0, Locked
	}
	if t.Holder == by { // it does not know of reservations beyond length
		a.Reserved = 0
	} else if pending {
		by = Appender{}
	}
	at, err := c.reserve(&a, truncations, length, n)
	if err == nil {
		c.Tree.edit(id, func(a *Attr) { a.setAppendLock(AppendLock{Holder: by}) })
	}
	return at, err
}
