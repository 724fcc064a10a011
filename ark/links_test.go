package ark_test

import (
	"context"
	"errors"
	"io/fs"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"
	"time"

	"gopherwood/ark"
)

func TestLinksAndAttributes(t *testing.T) {
	c, ctx := start(t, 1).dial(), t.Context()
	expect := func(err, want error) {
		t.Helper()
		if !errors.Is(err, want) {
			t.Fatalf("got %v, want %v", err, want)
		}
	}
	when := time.Unix(-5, 123456789)
	expect(c.Mknod(ctx, "/d", ark.Node{Type: fs.ModeDir}), nil)
	expect(c.WriteFile(ctx, "/d/file", []byte("data")), nil)
	expect(c.Symlink(ctx, "file", "/d/soft"), nil)
	expect(c.Symlink(ctx, "file", "/d/soft"), fs.ErrExist)
	expect(c.Link(ctx, "/d/file", "/d/hard"), nil)
	expect(c.Chmod(ctx, "/d/soft", fs.ModeSetgid|0o750), nil)
	expect(c.Chown(ctx, "/d/soft", 7, 8), nil)
	expect(c.Chtimes(ctx, "/d/soft", when), nil)
	expect(c.LsetAttributes(ctx, "/d/soft", ark.Attributes{ModTime: time.Unix(1, 0)}), nil)
	i, err := c.Stat(ctx, "/d/hard")
	expect(err, nil)
	if n := i.Sys().(*ark.Inode); i.Mode() != fs.ModeSetgid|0o750 || !i.ModTime().Equal(when) || n.UID != 7 || n.GID != 8 || n.Links != 2 {
		t.Errorf("got %v, %v, %+v", i.Mode(), i.ModTime(), n)
	}
	if target, err := fs.ReadLink(c.FS("/d"), "soft"); target != "file" {
		t.Errorf("the target is %q, %v", target, err)
	}
	expect(fstest.TestFS(c.FS("/d"), "file", "soft", "hard"), nil)

	expect(c.Symlink(ctx, "loop", "/loop"), nil)
	_, err = c.Open(ctx, "/loop")
	expect(err, syscall.ELOOP)
	expect(c.Mknod(ctx, "/fifo", ark.Node{Type: fs.ModeNamedPipe}), nil)
	if _, err := c.ReadFile(ctx, "/fifo"); err == nil {
		t.Error("a FIFO can be read")
	}
	if _, err := c.FS("/").Open("fifo"); err == nil {
		t.Error("a FIFO can be opened through io/fs")
	}

	canceled, cancel := context.WithCancel(ctx)
	cancel()
	_, _ = c.Put(canceled, "/canceled", strings.NewReader(""))
	_, err = c.Stat(ctx, "/canceled")
	expect(err, fs.ErrNotExist)
}
