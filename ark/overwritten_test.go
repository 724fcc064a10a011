package ark_test

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/admin"
)

// edit changes a file in place.
func (c *securedCluster) edit(name string, change func(*ark.File) error) error {
	f, err := c.client.Edit(c.Context(), name)
	c.must(err)
	return errors.Join(change(f), f.Close())
}

func rewriting(data []byte) func(*ark.File) error {
	return func(f *ark.File) error {
		if err := f.Truncate(0); err != nil {
			return err
		}
		return patching(data, 0)(f)
	}
}

func patching(data []byte, off int) func(*ark.File) error {
	return func(f *ark.File) error {
		_, err := f.WriteAt(data, int64(off))
		return err
	}
}

// wantOverwritten waits for a check in the background, and verifies that the status is never wrongly green.
func (c *securedCluster) wantOverwritten(want int64) {
	c.Helper()
	for range 600 {
		s, err := c.client.Status(c.Context())
		c.must(err)
		red := slices.ContainsFunc(admin.Examine(s), func(f admin.Finding) bool {
			return f.Kind == "overwritten_files" && f.Level == admin.Error
		})
		if want > 0 && !red {
			c.Fatalf("the status has no error: %+v", s.LastCheck)
		}
		if s.LastCheck.OverwrittenFiles == want && red == (want > 0) {
			return
		}
		time.Sleep(200 * time.Millisecond)
	}
	c.Fatalf("the status does not report %d overwritten files", want)
}

func TestFilesChangedAfterARestoredBackup(t *testing.T) {
	withSecuredCluster(t, func(c *securedCluster) {
		ctx := c.Context()
		old, fresh := bytes.Repeat([]byte("o"), 100_000), bytes.Repeat([]byte("n"), 150_000)
		changes := map[string]func(*ark.File) error{
			"/longer":    rewriting(fresh),
			"/shorter":   rewriting(fresh[:1000]),
			"/patched":   patching(fresh[:10], 5),
			"/same-size": rewriting(fresh[:len(old)]),
		}
		c.must(c.client.WriteFile(ctx, "/intact", old))
		for name := range changes {
			c.must(c.client.WriteFile(ctx, name, old))
		}
		c.restoreAfter(func() {
			for name, change := range changes {
				c.must(c.edit(name, change))
			}
		})
		c.startAll()
		wantContents := func(name string, want []byte) {
			t.Helper()
			if got, err := c.client.ReadFile(ctx, name); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%s has %d bytes, %.20q: %v", name, len(got), got, err)
			}
		}
		wantRefusal := func(what string, err error) {
			t.Helper()
			if !errors.Is(err, ark.ErrOverwritten) {
				t.Errorf("%s: %v, want ErrOverwritten", what, err)
			}
		}
		wantContents("/intact", old)
		wantRefusal("partial write", c.edit("/longer", patching(fresh[:1], 1)))
		wantRefusal("partial truncation", c.edit("/longer", func(f *ark.File) error { return f.Truncate(10) }))
		for name := range changes {
			_, err := c.client.ReadFile(ctx, name)
			wantRefusal("read of "+name, err)
		}
		f, err := c.client.Open(ctx, "/patched")
		c.must(err)
		ranges := []ark.Range{{Offset: 0, Data: make([]byte, 10)}, {Offset: 50, Data: make([]byte, 10)}}
		wantRefusal("batch", f.ReadRanges(ctx, ranges))
		c.must(f.Close())
		c.must(c.client.Remove(ctx, "/shorter")) // it may count as damaged instead
		c.wantOverwritten(3)

		c.must(c.edit("/longer", rewriting(fresh)))
		wantContents("/longer", fresh)
		c.must(c.client.Remove(ctx, "/same-size"))
		c.wantOverwritten(1)

		_, err = c.client.Check(ctx, ark.CheckOptions{Salvage: true})
		c.must(err)
		c.wantOverwritten(1)
		_, err = c.client.Check(ctx, ark.CheckOptions{AcceptOverwritten: true})
		c.must(err)
		wantContents("/patched", slices.Concat(old[:5], fresh[:10], old[15:]))
		c.wantOverwritten(0)
	})
}

func TestHolesDoNotShowWhatWasAppendedAfterARestoredBackup(t *testing.T) {
	withSecuredCluster(t, func(c *securedCluster) {
		const at = 4<<20 + 70_000
		ctx := c.Context()
		extensions := map[string]func(name string) error{
			"/written":   func(name string) error { return c.edit(name, patching([]byte{0}, at+9)) },
			"/truncated": func(name string) error { return c.client.Truncate(ctx, name, at+10) },
			"/emptied":   func(name string) error { return c.client.Truncate(ctx, name, at+10) },
			"/data/unshared": func(name string) error {
				_, err := c.client.Snapshots().Create(ctx, "/data", "/version")
				c.must(err)
				return c.edit(name, func(f *ark.File) error {
					c.must(c.client.Snapshots().Delete(ctx, "/version"))
					time.Sleep(time.Minute) // its files are collected
					return patching([]byte{0}, at+9)(f)
				})
			},
		}
		for name := range extensions {
			c.must(c.client.MkdirAll(ctx, path.Dir(name), 0o755))
			c.must(c.client.WriteFile(ctx, name, nil))
		}
		c.must(c.edit("/data/unshared", patching(make([]byte, 1<<16), 0))) // an empty file is never shared
		c.restoreAfter(func() {
			for name := range extensions {
				c.must(c.edit(name, patching([]byte("lost"), at)))
			}
			c.must(c.client.Truncate(ctx, "/emptied", 0))
		})
		c.startAll()
		for name, extend := range extensions {
			c.must(extend(name))
			got, err := c.client.ReadFile(ctx, name)
			if err != nil || !bytes.Equal(got, make([]byte, at+10)) {
				t.Errorf("%s has %d bytes with %q: %v", name, len(got), bytes.Trim(got, "\x00"), err)
			}
		}
	})
}

// restartOften moves cluster time ahead of the clocks, since each new leader skips what the last one had reserved.
func (c *securedCluster) restartOften(times int) {
	for range times {
		c.stopAll()
		c.startAll()
		c.must(c.client.WriteFile(c.Context(), "/restarted", nil))
	}
}

func TestTruncationBeforeABackupIsNoOverwrite(t *testing.T) {
	withSecuredCluster(t, func(c *securedCluster) {
		ctx, data := c.Context(), bytes.Repeat([]byte("data"), 50_000)
		c.restartOften(6)
		c.awaitHealthy()
		c.must(c.client.WriteFile(ctx, "/truncated", data))
		time.Sleep(time.Second)
		c.must(c.client.Truncate(ctx, "/truncated", 100_000))
		c.restoreAfter(func() {})
		c.startAll()
		if got, err := c.client.ReadFile(ctx, "/truncated"); err != nil || !bytes.Equal(got, data[:100_000]) {
			c.Errorf("it has %d bytes: %v", len(got), err)
		}
	})
}

func TestEvictionEndsAlthoughLeadersKeepChanging(t *testing.T) {
	withSecuredCluster(t, func(c *securedCluster) {
		c.restartOften(30)
		victim := c.dialAs("victim", time.Time{})
		all, err := victim.Sessions().All(c.Context())
		c.must(err)
		id := all[slices.IndexFunc(all, func(s ark.Session) bool { return s.Certificate == "victim" })].ID
		brief, cancel := context.WithTimeout(c.Context(), time.Second)
		defer cancel()
		_ = c.client.Sessions().Evict(brief, id) // it is committed, and takes longer
		for range 8 {
			c.restartOften(1)
			time.Sleep(4 * time.Second)
		}
		if s, err := c.client.Sessions().Get(c.Context(), id); !errors.Is(err, fs.ErrNotExist) {
			c.Errorf("the session is %+v, %v", s, err)
		}
	})
}
