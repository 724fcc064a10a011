package ark

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"

	"golang.org/x/sys/unix"
)

// location is a path on both sides.
type location struct {
	host *mountHost
	base *heldFile // the directory that path is relative to; nil for the shared one, by its absolute path
	path string
}

// What drawPath looks for, besides the bits of S_IFMT.
const (
	missingName  = 0
	existingName = unix.S_IFMT
)

// at returns the arguments for a call such as openat.
func (l location) at(s side) (dir int, path string) {
	if l.base == nil {
		return unix.AT_FDCWD, l.host.roots[s] + "/" + l.path
	}
	return int(l.base.files[s].Fd()), l.path
}

func (l location) String() string {
	if l.base == nil {
		return l.path
	}
	return fmt.Sprintf("[descriptor of #%d]/%s", l.base.inode, l.path)
}

// inModel returns the attributes in the reference, which are zero if the path leads nowhere.
func (l location) inModel(flags int) callResult {
	dir, path := l.at(onReference)
	return resultOf(statResult(dir, path, flags))
}

func (l location) isDir() bool { return l.inModel(unix.AT_SYMLINK_NOFOLLOW).format == unix.S_IFDIR }

func drawName(r *rand.Rand) string { return string(entryNames[r.IntN(len(entryNames))]) }

// drawLocation returns a path that usually leads to what is wanted, and sometimes begins at a descriptor.
func (c *coherence) drawLocation(h *mountHost, wanted uint32) location {
	l := location{host: h}
	if len(h.dirs) > 0 && c.rand.IntN(4) == 0 {
		l.base = h.dirs[c.rand.IntN(len(h.dirs))]
	}
	return c.drawPath(l, wanted)
}

func (c *coherence) drawPath(l location, wanted uint32) location {
	for range pathDraws {
		l.path = drawName(c.rand)
		for l.inModel(0).format == unix.S_IFDIR && c.rand.IntN(3) > 0 || c.rand.IntN(30) == 0 {
			l.path += "/" + drawName(c.rand)
		}
		own, target := l.inModel(unix.AT_SYMLINK_NOFOLLOW).format, l.inModel(0).format
		if own == wanted || target == wanted || wanted == existingName && own != missingName || c.rand.IntN(30) == 0 {
			break
		}
	}
	if l.base == nil {
		c.polls.latestPath.Store(&l.path)
	}
	return l
}

// drawTarget returns a path for a new name, which is often taken.
func (c *coherence) drawTarget(h *mountHost) location {
	return c.drawLocation(h, oneOf[uint32](c.rand, missingName, missingName, existingName))
}

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func (c *coherence) isFull() bool { return c.states.latest().names >= maxTreeNodes }

func (c *coherence) statPath(h *mountHost) {
	c.stat(c.drawLocation(h, existingName), oneOf(c.rand, 0, unix.AT_SYMLINK_NOFOLLOW))
}

func (c *coherence) stat(l location, flags int) {
	c.compare(l.host, fmt.Sprintf("stat %v, flags %#x", l, flags), func(s side) (callResult, error) {
		dir, path := l.at(s)
		return statResult(dir, path, flags)
	})
}

func (c *coherence) readLink(h *mountHost) {
	l := c.drawLocation(h, unix.S_IFLNK)
	c.compare(h, fmt.Sprint("readlink ", l), func(s side) (callResult, error) { return readlinkResult(l.at(s)) })
}

func (c *coherence) listDir(h *mountHost) {
	l := c.drawLocation(h, unix.S_IFDIR)
	if c.rand.IntN(4) == 0 && (l.base == nil || c.states.latest().nodes[l.base.inode] != nil) {
		l.path = "."
	}
	c.read(l, unix.O_DIRECTORY)
}

// survey reads everything through one mount.
func (c *coherence) survey(h *mountHost) {
	c.must(fs.WalkDir(os.DirFS(c.reference), ".", func(path string, _ fs.DirEntry, err error) error {
		c.read(location{host: h, path: path}, 0)
		c.stat(location{host: h, path: path}, unix.AT_SYMLINK_NOFOLLOW)
		return err
	}))
}

// changeAt makes a call with one path.
func (c *coherence) changeAt(l location, what string, call func(dir int, path string) error) {
	c.change(l.host, fmt.Sprint(what, " ", l), func(s side) (callResult, error) { return callResult{}, call(l.at(s)) })
}

// createAt is changeAt for a call that creates an inode, whose number the model has to learn.
func (c *coherence) createAt(l location, what string, call func(dir int, path string) error) callResult {
	return c.change(l.host, fmt.Sprint(what, " ", l), func(s side) (callResult, error) {
		dir, path := l.at(s)
		if err := call(dir, path); err != nil {
			return callResult{}, err
		}
		return statResult(dir, path, unix.AT_SYMLINK_NOFOLLOW)
	})
}

func (c *coherence) makeDir(h *mountHost) {
	if c.isFull() {
		c.removeName(h)
		return
	}
	c.createAt(c.drawTarget(h), "mkdir", func(dir int, path string) error { return unix.Mkdirat(dir, path, 0o755) })
}

func (c *coherence) makeLink(h *mountHost) {
	from, to := c.drawLocation(h, unix.S_IFREG), c.drawTarget(h)
	if c.isFull() || from.isDir() {
		c.removeName(h)
		return
	}
	c.change(h, fmt.Sprintf("link %v to %v", from, to), func(s side) (callResult, error) {
		fromDir, fromPath := from.at(s)
		toDir, toPath := to.at(s)
		return callResult{}, unix.Linkat(fromDir, fromPath, toDir, toPath, 0)
	})
}

// swapSymlink creates a symbolic link, and usually renames it over another one. No target leaves the tree.
func (c *coherence) swapSymlink(h *mountHost) {
	if c.isFull() {
		c.removeName(h)
		return
	}
	target := oneOf(c.rand, "", "", drawName(c.rand)+"/") + drawName(c.rand)
	l := c.drawLocation(h, missingName)
	created := c.createAt(l, "symlink to "+target+" at", func(dir int, path string) error {
		return unix.Symlinkat(target, dir, path)
	})
	if !created.failed() && c.rand.IntN(4) > 0 {
		c.rename(l, c.drawLocation(h, unix.S_IFLNK), 0)
	}
}

func (c *coherence) removeName(h *mountHost) {
	l := c.drawLocation(h, existingName)
	what, flags := "unlink", 0
	if wrongCall := c.rand.IntN(10) == 0; l.isDir() != wrongCall {
		what, flags = "rmdir", unix.AT_REMOVEDIR
	}
	c.changeAt(l, what, func(dir int, path string) error { return unix.Unlinkat(dir, path, flags) })
}

func (c *coherence) renameAny(h *mountHost) { c.renameFrom(c.drawLocation(h, existingName)) }

func (c *coherence) renameDir(h *mountHost) { c.renameFrom(c.drawLocation(h, unix.S_IFDIR)) }

func (c *coherence) renameFrom(from location) {
	flags := oneOf[uint](c.rand, 0, 0, 0, unix.RENAME_NOREPLACE, unix.RENAME_EXCHANGE, unix.RENAME_EXCHANGE)
	if flags == unix.RENAME_EXCHANGE {
		c.rename(from, c.drawLocation(from.host, existingName), flags)
		return
	}
	c.rename(from, c.drawTarget(from.host), flags)
}

func (c *coherence) rename(from, to location, flags uint) {
	// The kernel refuses to move a directory into itself, and goes by where it has last seen the directory of a
	// descriptor. No file system can correct that, so such renames stay below one base.
	if from.isDir() || to.isDir() {
		to.base = from.base
	}
	what := map[uint]string{0: "rename", unix.RENAME_NOREPLACE: "rename (no replace)", unix.RENAME_EXCHANGE: "exchange"}
	c.change(from.host, fmt.Sprintf("%s %v, %v", what[flags], from, to), func(s side) (callResult, error) {
		fromDir, fromPath := from.at(s)
		toDir, toPath := to.at(s)
		return callResult{}, unix.Renameat2(fromDir, fromPath, toDir, toPath, flags)
	})
}

func (c *coherence) changeMode(h *mountHost) {
	mode := 0o700 | c.rand.Uint32N(0o100)
	c.changeAt(c.drawLocation(h, existingName), fmt.Sprintf("chmod %o", mode), func(dir int, path string) error {
		return unix.Fchmodat(dir, path, mode, 0)
	})
}

func (c *coherence) changeOwner(h *mountHost) {
	owner := c.rand.IntN(10)
	c.changeAt(c.drawLocation(h, existingName), fmt.Sprint("chown ", owner), func(dir int, path string) error {
		return unix.Fchownat(dir, path, owner, -1, 0)
	})
}
