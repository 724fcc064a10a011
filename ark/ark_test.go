package ark_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"testing"
	"testing/fstest"

	"gopherwood/ark"
	"gopherwood/internal/ark/arktest"
	"gopherwood/internal/ark/client/access"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/common/routing"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/ark/server"
)

// cluster is a set of servers in this process.
type cluster struct {
	testing.TB
	*arktest.Cluster
}

func start(t testing.TB, n int) *cluster {
	t.Helper()
	return &cluster{t, arktest.Start(t, arktest.Options{Servers: n, Config: func(cfg *server.Config) {
		cfg.Env.Trash = -1
		logIfVerbose(t, cfg, slog.LevelDebug)
	}})}
}

func logIfVerbose(t testing.TB, cfg *server.Config, level slog.Level) {
	if testing.Verbose() {
		handler := slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: level})
		cfg.Logger = slog.New(handler).With("server", cfg.ID)
	}
}

func (f *cluster) dial() *ark.Client {
	f.Helper()
	c, err := dialAsRoot(f.Context(), ark.Config{Servers: f.Addrs()})
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(func() {
		if err := c.Close(); err != nil {
			f.Errorf("close the client: %v", err)
		}
	})
	return c
}

// some returns n bytes that depend on seed.
func some(seed, n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8), byte(seed >> 16)}).Read(b)
	return b
}

func TestFiles(t *testing.T) {
	f := start(t, 3)
	c, ctx := f.dial(), t.Context()
	if err := c.MkdirAll(ctx, "/a/b", 0o755); err != nil {
		t.Fatal(err)
	}
	for i, n := range []int{0, 1, 5000, 4 << 20, 9<<20 + 7} {
		name, data := fmt.Sprint("/a/b/", n), some(i, n)
		if err := c.WriteFile(ctx, name, data); err != nil {
			t.Fatal(err)
		}
		if got, err := c.ReadFile(ctx, name); err != nil || !bytes.Equal(got, data) {
			t.Fatalf("%s: %d bytes, %v", name, len(got), err)
		}
		if m, err := c.Put(ctx, name+".put", bytes.NewReader(data)); err != nil || m != int64(n) {
			t.Fatalf("%d, %v", m, err)
		}
		file, err := c.Open(ctx, name+".put")
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(file); err != nil || !bytes.Equal(got, data) {
			t.Fatalf("%s.put: %d bytes, %v", name, len(got), err)
		}
		var copied bytes.Buffer
		if _, err := file.Seek(int64(n/3), io.SeekStart); err != nil {
			t.Fatal(err)
		}
		if _, err := io.Copy(&copied, file); err != nil || !bytes.Equal(copied.Bytes(), data[n/3:]) {
			t.Fatalf("%s.put: %d bytes copied, %v", name, copied.Len(), err)
		}
		if err := file.Close(); err != nil {
			t.Error(err)
		}
	}
	if err := errors.Join(c.MkdirAll(ctx, "/s/t", 0o755), c.WriteFile(ctx, "/s/t/x", some(1, 99)), c.WriteFile(ctx, "/s/t/empty", nil)); err != nil {
		t.Fatal(err)
	}
	if err := fstest.TestFS(c.FS("/s"), "t/x", "t/empty"); err != nil {
		t.Error(err)
	}
	if _, err := c.Open(ctx, "/none"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}
	if err := c.Remove(ctx, "/a"); err == nil {
		t.Error("a directory with files is removed")
	}
	if err := errors.Join(c.RemoveAll(ctx, "/a"), c.RemoveAll(ctx, "/a"), c.RemoveAll(ctx, "/s")); err != nil {
		t.Error(err)
	}
	if all, err := c.ReadDir(ctx, "/"); err != nil || len(all) != 0 {
		t.Errorf("%v, %v", all, err)
	}
}

// TestWrites compares a file with a slice through writes and reads of all kinds.
func TestWrites(t *testing.T) {
	c, ctx := start(t, 3).dial(), t.Context()
	file, err := c.Create(ctx, "/f", 0)
	if err != nil {
		t.Fatal(err)
	}
	r := rand.New(rand.NewPCG(1, 1))
	var want []byte
	for i := range 60 {
		off, data := r.IntN(len(want)+1), some(i, 1+r.IntN(1<<r.IntN(22)))
		if r.IntN(8) == 0 {
			off += r.IntN(3 << 20)
		}
		if r.IntN(2) == 0 {
			if _, err := file.Seek(int64(off), io.SeekStart); err != nil {
				t.Fatal(err)
			}
			if n, err := file.Write(data); n != len(data) || err != nil {
				t.Fatal(n, err)
			}
		} else if n, err := file.WriteAt(data, int64(off)); n != len(data) || err != nil {
			t.Fatal(n, err)
		}
		if end := off + len(data); end > len(want) {
			want = append(want, make([]byte, end-len(want))...)
		}
		copy(want[off:], data)
		if i%10 == 0 {
			if err := file.Sync(); err != nil {
				t.Fatal(err)
			}
			from := r.IntN(len(want))
			got := make([]byte, 1+r.IntN(len(want)))
			n, err := file.ReadAt(got, int64(from))
			if n != min(len(got), len(want)-from) || !bytes.Equal(got[:n], want[from:from+n]) || (err != nil) != (n < len(got)) {
				t.Fatalf("step %d: %d of %d bytes at %d of %d: %v", i, n, len(got), from, len(want), err)
			}
		}
	}
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}
	if got, err := c.ReadFile(ctx, "/f"); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%d bytes, want %d: %v", len(got), len(want), err)
	}
}

// attr is what the metadata servers know of a file.
func (f *cluster) attr(path string) namespace.Attr {
	f.Helper()
	known := routing.New(f.Addrs(), &wire.Dialer{})
	defer known.Close()
	var a wire.QueryResult
	if err := known.Call(f.Context(), wire.KindQuery, &wire.Query{Path: path, POSIX: true}, &a); err != nil || a.Error != 0 {
		f.Fatalf("%s: %v, %v", path, err, a.Error)
	}
	return a.Attr
}

// dialAsRoot keeps a test from depending on the user who runs it.
func dialAsRoot(ctx context.Context, cfg ark.Config) (*ark.Client, error) {
	return ark.Dial(access.Claim(ctx, unixmode.User{}), cfg)
}
