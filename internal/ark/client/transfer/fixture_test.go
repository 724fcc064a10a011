package transfer

import (
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"gopherwood/ark"
	"gopherwood/internal/ark/arktest"
	"gopherwood/internal/ark/server"
)

// startServer returns a client of a cluster with one server.
func startServer(t *testing.T) *ark.Client {
	servers := arktest.Start(t, arktest.Options{Config: func(cfg *server.Config) {
		cfg.Env.ChunkBytes, cfg.Env.ChainsPerDisk = 64<<10, 2
	}})
	c, err := ark.Dial(t.Context(), ark.Config{Servers: servers.Addrs()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// fixture is a test in an empty working directory. It may use /t in Ark.
type fixture struct {
	*testing.T
	client             *ark.Client
	failures, warnings []string
}

func newFixture(t *testing.T, c *ark.Client) *fixture {
	f := &fixture{T: t, client: c}
	dir := t.TempDir()
	t.Chdir(dir)
	t.Cleanup(func() { // so that read-only directories can be removed
		_ = filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
			if err == nil && d.IsDir() {
				return os.Chmod(name, 0o700)
			}
			return err
		})
	})
	_ = fs.WalkDir(c.FS("/t"), ".", func(name string, d fs.DirEntry, err error) error { // likewise; it may be missing
		if err == nil && d.IsDir() {
			return c.Chmod(t.Context(), "/t/"+name, 0o700)
		}
		return err
	})
	f.must(c.RemoveAll(t.Context(), "/t"))
	return f
}

func (f *fixture) must(errs ...error) {
	f.Helper()
	for i, err := range errs {
		if err != nil {
			f.Fatalf("call %d: %v %q", i, err, f.failures)
		}
	}
}

func (f *fixture) options(o Options) Options {
	f.failures, f.warnings = nil, nil
	o.Recursive = true
	o.Failed = func(err error) { f.failures = append(f.failures, err.Error()) }
	o.Warn = func(err error) { f.warnings = append(f.warnings, err.Error()) }
	return o
}

func (f *fixture) put(from, to string, o Options) error {
	return Put(f.Context(), f.client, strings.Fields(from), to, nil, f.options(o))
}

func (f *fixture) get(from, to string, o Options) error {
	return Get(f.Context(), f.client, from, to, nil, f.options(o))
}

func (f *fixture) write(name, data string) {
	f.Helper()
	f.must(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(data), 0o644))
}

// wantData checks a file: in Ark if its path is absolute.
func (f *fixture) wantData(name, want string) {
	f.Helper()
	read := os.ReadFile
	if filepath.IsAbs(name) {
		read = func(name string) ([]byte, error) { return f.client.ReadFile(f.Context(), name) }
	}
	if got, err := read(name); err != nil || string(got) != want {
		f.Errorf("%s has %q, %v; want %q", name, got, err, want)
	}
}

func (f *fixture) wantFailures(err error, parts ...string) {
	f.Helper()
	if err == nil {
		f.Error("the copy succeeded")
	}
	f.wantMessages(f.failures, parts...)
}

func (f *fixture) wantMessages(got []string, parts ...string) {
	f.Helper()
	for _, part := range parts {
		if len(got) != len(parts) || !strings.Contains(strings.Join(got, "\n"), part) {
			f.Fatalf("got %q, want one message for each of %q", got, parts)
		}
	}
}

func (f *fixture) wantSameTrees(want, got string) {
	f.Helper()
	if diff := cmp.Diff(f.describe(want), f.describe(got)); diff != "" {
		f.Errorf("-%s +%s:\n%s", want, got, diff)
	}
}

// describe returns all that a copy preserves of a local tree.
func (f *fixture) describe(root string) map[string]string {
	all := make(map[string]string)
	f.must(filepath.Walk(root, func(name string, i fs.FileInfo, err error) error {
		m, err := localMetadata(i, err)
		var data []byte
		if err == nil && i.Mode().IsRegular() {
			data, err = os.ReadFile(name)
		}
		f.must(err)
		target, _ := os.Readlink(name)
		all[name[len(root):]] = fmt.Sprintln(i.Mode(), i.ModTime(), m.uid, m.gid, m.links, m.major, m.minor, target, crc32.ChecksumIEEE(data))
		return nil
	}))
	return all
}
