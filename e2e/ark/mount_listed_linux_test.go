package ark

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// TestMountOpenAfterListing opens files that another host has changed since ls -l has cached their attributes.
func TestMountOpenAfterListing(t *testing.T) {
	needFUSE(t)
	f := startAlone(t)
	other, m := f.mount(), f.mount("--allow-other", "--cache-timeout", "1h")
	const denied = "Permission denied"
	for _, c := range []struct {
		name   string
		mode   os.FileMode
		change func(path string) error
		want   string // the end of what cat prints
	}{
		{"Revoked", 0o644, func(p string) error { return os.Chmod(p, 0o600) }, denied},
		{"Granted", 0o600, func(p string) error { return os.Chmod(p, 0o644) }, "content"},
		{"GivenAway", 0o600, func(p string) error { return os.Chown(p, otherUser, otherUser) }, "content"},
		{"DirectoryRevoked", 0o644, func(p string) error { return os.Chmod(filepath.Dir(p), 0o700) }, denied},
		{"Shortened", 0o644, func(p string) error { return os.Truncate(p, 4) }, "cont"},
		{"Extended", 0o644, func(p string) error { return os.Truncate(p, 9) }, "content\x00\x00"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := f.in(t)
			f.must(os.Mkdir(other.path(c.name), 0o755))
			var name string
			for i := range listedFiles {
				name = fmt.Sprintf("%s/%03d", c.name, i)
				f.must(os.WriteFile(other.path(name), []byte("content"), c.mode))
			}
			f.until("the mount has cached the last file", func() (bool, string) {
				f.tool("ls", "-l", m.path(c.name), m.path(c.name))
				return f.returnsWithoutServers(func() error { return statAll(m.path(name)) }), ""
			})
			f.must(c.change(other.path(name)))
			cat := tool(t.Context(), "cat", m.path(name))
			cat.Env = []string{"LC_ALL=C"}
			cat.SysProcAttr.Credential = &syscall.Credential{Uid: otherUser, Gid: otherUser}
			got, err := cat.CombinedOutput()
			if !strings.HasSuffix(strings.TrimSpace(string(got)), c.want) {
				t.Errorf("cat prints %q and ends with %v, want %q", got, err, c.want)
			}
		})
	}
}

// otherUser owns no file, and is in no group of root's.
const otherUser = 65534
