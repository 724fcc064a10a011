//go:build unix

package ark_test

import (
	"io/fs"
	"os"
	"strings"
	"testing"

	"gopherwood/ark"
	"gopherwood/internal/ark/client/unixmode"
)

func TestEveryCreationIsTheCallers(t *testing.T) {
	inMemory(t, 1, func(t *testing.T, m *memoryCluster) {
		const group = 54321
		user := unixmode.User{UID: 54320, GID: 54320, Groups: []uint32{group}}
		c := m.clientOf(user)
		shared := ark.Attributes{Mode: new(fs.ModeSetgid | 0o777), GID: new(uint32(group))}
		m.must(c.Mknod(m.ctx, "/team", ark.Node{Type: fs.ModeDir, Attributes: shared}))
		m.must(c.MkdirAll(m.ctx, "/team/dir/sub", 0o777))
		m.must(c.WriteFile(m.ctx, "/team/written", nil))
		m.must(c.Mknod(m.ctx, "/team/fifo", ark.Node{Type: fs.ModeNamedPipe}))
		m.must(c.Symlink(m.ctx, "written", "/team/link"))
		created, err := c.Create(m.ctx, "/team/created", 0o666)
		m.must(err)
		opened, err := c.OpenFile(m.ctx, "/team/opened", os.O_WRONLY|os.O_CREATE, 0o666)
		m.must(err)
		m.must(created.Close())
		m.must(opened.Close())
		_, err = c.PutWith(m.ctx, "/team/private", strings.NewReader(""), ark.Attributes{Mode: new(fs.FileMode(0o600))})
		m.must(err)
		_, err = c.Put(m.ctx, "/team/private", strings.NewReader("new"))
		m.must(err)
		mask := unixmode.Umask()
		for name, mode := range map[string]uint32{
			"dir": 0o2777 &^ mask, "dir/sub": 0o2777 &^ mask, "written": 0o666 &^ mask, "fifo": 0o666 &^ mask,
			"link": 0o777, "created": 0o666 &^ mask, "opened": 0o666 &^ mask, "private": 0o600,
		} {
			info, err := c.Lstat(m.ctx, "/team/"+name)
			m.must(err)
			if n := info.Sys().(*ark.Inode); unixmode.Bits(info.Mode()) != mode || n.UID != user.UID ||
				n.GID != group {
				t.Errorf("%s has mode %v, user %d and group %d, with umask %o", name, info.Mode(), n.UID, n.GID, mask)
			}
		}
	})
}
