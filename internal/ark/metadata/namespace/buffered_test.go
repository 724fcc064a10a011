package namespace

import (
	"slices"
	"testing"
)

// bufferedFile returns a file of 100 bytes that sessions have open, with buffered writes.
func bufferedFile(t *testing.T, sessions ...Session) (Contents, Inode) {
	c, f := newContents(t)
	for _, s := range sessions {
		id(c.Tree.Open(s, f))
		c.Buffer(s, f)
	}
	is(t, c.Report(f, 0, 100, []Range{{End: 100}}), nil)
	return c, f
}

func endSession(c Contents, s Session) {
	c.AbandonAll(s, 10)
	c.CloseSession(s, 10)
}

func wantExcess(t *testing.T, c Contents, f Inode) {
	t.Helper()
	if a := stat(t, c.Tree, f); !a.Excess || a.TrimTo != 0 || a.Truncations != 0 {
		t.Fatalf("want excess that is not trimmed yet: %+v", a)
	}
}

func wantTrim(t *testing.T, c Contents, f Inode, length int64) {
	t.Helper()
	a := stat(t, c.Tree, f)
	if a.Excess || a.Recover != 0 || a.Length != length || a.TrimTo != a.MaxLength() || a.Truncations < c.Stamp || len(c.Unsettled(0, 9)) != 1 {
		t.Fatalf("want a trim of everything beyond %d: %+v", length, a)
	}
	if got := rangesOf(WrittenOf(c.Tree), f); !slices.Equal(got, []Range{{End: length}}) {
		t.Fatalf("%v are written, want the first %d bytes", got, length)
	}
}

func TestDeadBufferedWriterIsTrimmed(t *testing.T) {
	for name, die := range map[string]func(Contents, Inode){
		"session ends":   func(c Contents, _ Inode) { endSession(c, 1) },
		"file abandoned": func(c Contents, f Inode) { c.Abandon(1, f); _ = c.Close(1, f) },
		"opened twice":   func(c Contents, f Inode) { id(c.Tree.Open(1, f)); endSession(c, 1) },
	} {
		t.Run(name, func(t *testing.T) {
			c, f := bufferedFile(t, 1)
			PinsOf(c.Tree).Pin(9, f) // a reader does not delay it
			WrittenOf(c.Tree).Add(f, Range{Start: 200, End: 300})
			die(c, f)
			wantTrim(t, c, f, 100)
		})
	}
}

func TestNothingToTrim(t *testing.T) {
	c, f := bufferedFile(t, 1)
	is(t, c.Close(1, f), nil)
	if a := stat(t, c.Tree, f); a.Excess || a.Unsettled() {
		t.Errorf("after a regular close: %+v", a)
	}

	c.Buffer(1, f) // not open
	id(c.Tree.Open(1, f))
	endSession(c, 1)
	if a := stat(t, c.Tree, f); a.Excess || a.TrimTo != 0 || a.Recover == 0 {
		t.Errorf("reopened without a buffer, and not measured: %+v", a)
	}

	c, f = bufferedFile(t, 1, 2)
	endSession(c, 1)
	is(t, c.Tree.Remove(1, Root, "f", false), nil)
	is(t, c.Close(2, f), nil)
	if a := stat(t, c.Tree, f); a.Unsettled() {
		t.Errorf("a file that is about to be collected: %+v", a)
	}
}

func TestExcessWaitsForTheLastWriter(t *testing.T) {
	c, f := bufferedFile(t, 1, 2, 3)
	endSession(c, 1)
	wantExcess(t, c, f)
	is(t, c.Close(2, f), nil)
	wantExcess(t, c, f)
	is(t, c.Report(f, 0, 150, []Range{{Start: 100, End: 150}}), nil)
	is(t, c.Close(3, f), nil)
	wantTrim(t, c, f, 150)
}

func TestExtendingAFileTrimsItsExcess(t *testing.T) {
	c, f := bufferedFile(t, 1, 2)
	endSession(c, 1)
	is(t, c.Truncate(f, 500, 0, 1), nil)
	if a := stat(t, c.Tree, f); a.TrimTo != a.MaxLength() {
		t.Errorf("%+v", a)
	}
}

func TestDiscard(t *testing.T) {
	c, f := bufferedFile(t, 1)
	is(t, c.Discard(Appender{1, 1}, f), nil)
	wantTrim(t, c, f, 100)
	is(t, c.Report(f, 0, 300, nil), Behind)
	is(t, c.Discard(Appender{1, 1}, Root), IsDir)
	is(t, c.Discard(Appender{1, 1}, 99), Stale)

	c, f = bufferedFile(t, 1, 2)
	is(t, c.Discard(Appender{1, 1}, f), nil)
	wantExcess(t, c, f)

	c, f = bufferedFile(t, 2) // the only writer is another session
	is(t, c.Discard(Appender{1, 1}, f), nil)
	wantExcess(t, c, f)
}

// TestMeasuredWriterBesideBufferedOne: the trim must not cut the acknowledged writes of the unbuffered one.
func TestMeasuredWriterBesideBufferedOne(t *testing.T) {
	for _, order := range [][]Session{{1, 2}, {2, 1}} {
		c, f := bufferedFile(t, 1)
		id(c.Tree.Open(2, f))
		for _, s := range order {
			endSession(c, s)
		}
		wantExcess(t, c, f)
		is(t, c.RecoverLength(f, 0, stat(t, c.Tree, f).Recover, []Range{{Start: 100, End: 130}}), nil)
		wantTrim(t, c, f, 130)
	}
}

// appenders reserve ranges of 10 bytes in a file of 100.
type appenders struct {
	*testing.T
	Contents
	f Inode
}

var one, two, three = Appender{1, 1}, Appender{2, 1}, Appender{3, 1}

func newAppenders(t *testing.T) *appenders {
	c, f := bufferedFile(t, 1, 2, 3)
	return &appenders{t, c, f}
}

func (a *appenders) gets(by Appender, length, want int64) {
	a.Helper()
	if at, err := a.ReserveExclusive(by, a.f, 0, length, 10); err != nil || at != want {
		a.Fatalf("%v gets offset %d, %v; want %d", by, at, err, want)
	}
}

func (a *appenders) waits(by Appender) {
	a.Helper()
	_, err := a.ReserveExclusive(by, a.f, 0, 0, 10)
	is(a.T, err, Locked)
}

func (a *appenders) report(length int64) {
	a.Helper()
	is(a.T, a.Report(a.f, 0, length, nil), nil)
}

func TestAppendLockLastsUntilTheReport(t *testing.T) {
	a := newAppenders(t)
	a.gets(one, 0, 100)
	a.gets(one, 110, 110)
	a.gets(one, 110, 110) // the reply was lost
	sameSession := Appender{one.Session, 2}
	a.waits(sameSession)
	a.report(110)
	a.waits(sameSession)
	a.report(120)
	a.gets(sameSession, 0, 120)
}

func TestNextInLineGoesFirst(t *testing.T) {
	a := newAppenders(t)
	a.gets(one, 0, 100)
	a.waits(two)
	a.waits(three)
	a.waits(one)
	a.report(110)
	a.waits(one)
	a.waits(three)
	a.gets(two, 0, 110)
	a.waits(three)
	a.report(120)
	a.gets(three, 0, 120)
}

func TestPlaceInLineExpires(t *testing.T) {
	a := newAppenders(t)
	a.gets(one, 0, 100)
	a.waits(two)
	a.Now += appendWaiterTimeoutMs - 1
	a.waits(two) // renews it
	a.report(110)
	a.Now += appendWaiterTimeoutMs - 1
	a.waits(three)
	a.Now++
	a.gets(three, 0, 110)
	a.Now += 100 * appendWaiterTimeoutMs // the append lock does not expire
	a.waits(two)
}

func TestAppendLockEndsWithItsAppender(t *testing.T) {
	for name, leave := range map[string]func(*appenders, Appender){
		"session ends": func(a *appenders, by Appender) { endSession(a.Contents, by.Session) },
		"close":        func(a *appenders, by Appender) { is(a.T, a.Contents.Close(by.Session, a.f), nil) },
		"discard":      func(a *appenders, by Appender) { is(a.T, a.Discard(by, a.f), nil) },
	} {
		t.Run(name, func(t *testing.T) {
			a := newAppenders(t)
			a.gets(one, 0, 100)
			a.waits(two)
			leave(a, one)
			a.waits(three)
			a.gets(two, 0, 100) // no gap

			a = newAppenders(t)
			a.gets(one, 0, 100)
			a.waits(two)
			leave(a, two)
			a.gets(one, 110, 110)
			a.waits(three)
		})
	}
}

func TestAppendLockOutlastsAnotherCloseInItsSession(t *testing.T) {
	a := newAppenders(t)
	id(a.Tree.Open(one.Session, a.f))
	a.gets(one, 0, 100)
	is(t, a.Close(one.Session, a.f), nil)
	a.waits(two)
}

// TestOlderClientIgnoresAppendLock: it does not wait, and its range is never given out again.
func TestOlderClientIgnoresAppendLock(t *testing.T) {
	a := newAppenders(t)
	a.gets(one, 0, 100)
	if at, err := a.Reserve(a.f, 0, 0, 10); err != nil || at != 110 {
		t.Fatalf("offset %d, %v", at, err)
	}
	a.gets(one, 110, 120)
	a.gets(one, 110, 130)
	endSession(a.Contents, one.Session)
	a.gets(two, 0, 140)
	a.report(150)
	a.gets(two, 0, 150)
	a.waits(three)
}

func TestViewKeepsItsAppendLock(t *testing.T) {
	a := newAppenders(t)
	a.gets(one, 0, 100)
	view := viewOf(t, a.Tree)
	a.waits(two)
	if got := stat(t, view, a.f).AppendLock; got == nil || *got != (AppendLock{Holder: one}) {
		t.Errorf("%+v", got)
	}
}
