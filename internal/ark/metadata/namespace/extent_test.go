package namespace

import "testing"

func TestExtent(t *testing.T) {
	const unbounded = -1
	truncate := func(c Contents, f Inode, length int64) {
		is(t, c.Truncate(f, length, 0, 1), nil)
		is(t, c.FinishTruncate(f, stat(t, c.Tree, f).Truncations), nil)
	}
	for name, tt := range map[string]struct {
		change func(Contents, Inode)
		want   int64
	}{
		"written":   {func(Contents, Inode) {}, 100},
		"truncated": {func(c Contents, f Inode) { truncate(c, f, 50); truncate(c, f, 0) }, 100},
		"extended":  {func(c Contents, f Inode) { truncate(c, f, 0); truncate(c, f, 500) }, 500},
		"truncated by an earlier version, and again": {func(c Contents, f Inode) {
			truncate(Contents{Tree: c.Tree}, f, 50)
			truncate(c, f, 10)
		}, unbounded},
		"its writer has died": {func(c Contents, f Inode) {
			endSession(c, 1)
			is(t, c.FinishTruncate(f, stat(t, c.Tree, f).Truncations), nil)
		}, unbounded},
		"an unbuffered writer has failed": {func(c Contents, f Inode) {
			id(c.Tree.Open(2, f))
			c.Abandon(2, f)
			is(t, c.RecoverLength(f, 0, stat(t, c.Tree, f).Recover, nil), nil)
		}, unbounded},
		"its writer has died after its removal": {func(c Contents, f Inode) {
			c.Tree.edit(f, func(a *Attr) { a.Nlink = 0 })
			c.Abandon(1, f)
		}, unbounded},
	} {
		c, f := bufferedFile(t, 1)
		c.Reaches = true
		tt.change(c, f)
		a := stat(t, c.Tree, f)
		if got := a.Extent(); got != tt.want && (tt.want != unbounded || got != a.MaxLength()) {
			t.Errorf("%s: %d, want %d", name, got, tt.want)
		}
	}
}
