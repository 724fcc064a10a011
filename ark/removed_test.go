package ark_test

import (
	"bytes"
	"errors"
	"maps"
	"slices"
	"testing"

	"gopherwood/ark"
	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/routing"
	"gopherwood/internal/ark/wire"
)

// purge removes the chunks of files at once, without the masters.
func (f *fleet) purge(ids ...namespace.Inode) {
	f.Helper()
	c := routing.New(slices.Collect(maps.Values(f.configs[0].Masters)), &wire.Dialer{})
	defer c.Close()
	if err := c.Refresh(f.Context()); err != nil {
		f.Fatal(err)
	}
	now, _ := c.Fleet()
	for i := range now.Chains {
		if _, err := c.Server(now.Chains[i].Head().Slot().Server()).Call(f.Context(), wire.Purge, &wire.Purging{Chain: uint32(i), Inodes: ids}, nil, nil, nil); err != nil {
			f.Fatal(err)
		}
	}
}

// TestRemovedWhileRead: what a file had when it was removed may be gone, and is then not taken for zeros. A file with
// holes has zeros.
func TestRemovedWhileRead(t *testing.T) {
	servers := start(t, 1)
	c, ctx := servers.dial(), t.Context()
	if err := c.WriteFile(ctx, "/f", some(1, 1000)); err != nil {
		t.Fatal(err)
	}
	old := servers.attr("/f").ID
	f, err := c.Open(ctx, "/f")
	if err != nil {
		t.Fatal(err)
	}
	if err := c.WriteFile(ctx, "/f", some(2, 1000)); err != nil { // in place of it
		t.Fatal(err)
	}
	servers.purge(old)
	if n, err := f.ReadAt(make([]byte, 1000), 0); !errors.Is(err, ark.ErrMissing) {
		t.Errorf("a file that is gone has %d bytes, %v", n, err)
	}
	sparse, err := c.Create(ctx, "/sparse", 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := sparse.WriteAt([]byte{1}, 9<<20); err != nil {
		t.Fatal(err)
	}
	if err := sparse.Close(); err != nil {
		t.Fatal(err)
	}
	if got, err := c.ReadFile(ctx, "/sparse"); err != nil || !bytes.Equal(got, append(make([]byte, 9<<20), 1)) {
		t.Errorf("%d bytes, %v", len(got), err)
	}
}
