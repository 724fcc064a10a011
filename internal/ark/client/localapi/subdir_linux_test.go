package localapi

import (
	"io/fs"
	"syscall"
	"testing"

	"gopherwood/ark"
	"gopherwood/internal/ark/metadata/namespace"
)

func TestSubdirectory(t *testing.T) {
	w := newWorld(t)
	for _, dir := range []string{"/p", "/p/a", "/p/a/dir", "/p/b", "/p/b/dir"} {
		w.dir(dir, 0o777, 0, 0)
		w.file(dir+"/file", 0o666, 0, 0)
	}
	for name, target := range map[string]string{
		"/current": "p/a", "/p/a/absolute-in": "/p/a/dir", "/p/a/relative-in": "../a/dir", "/p/a/absolute-out": "/p/b",
		"/p/a/relative-out": "../b", "/p/a/up": "..", "/p/a/top": "/", "/p/a/detour": "/p/b/dir/../../a",
		"/p/a/file-out": "../file",
	} {
		w.must(w.admin.Mknod(w.Context(), name, ark.Node{Type: fs.ModeSymlink, Target: target}))
	}
	root, err := w.admin.Stat(w.Context(), "/p/a")
	w.must(err)
	a := w.listen(Config{Root: func() namespace.Inode { return namespace.Inode(root.Sys().(*ark.Inode).Number) }})
	p, _ := a.dial()
	p.setBuffer(4096)

	for _, dir := range []string{"/p/a", "/p/a/dir", "/current", "/p/a/absolute-in", "/p/a/relative-in"} {
		p.expect(0, head{"op": "list"}, dir, "")
		p.expect(0, head{"op": "read"}, dir+"/file")
		p.expect(syscall.ENOENT, head{"op": "stat"}, dir+"/missing")
		p.put("x", dir+"/new", "data")
		p.expect(0, head{"op": "unlink"}, dir+"/new")
	}
	for _, dir := range []string{
		"/", "/p", "/p/b", "/p/missing", "/p/a/..", "/p/a/../b", "/p/a/absolute-out", "/p/a/relative-out", "/p/a/up",
		"/p/a/top", "/p/a/detour", "/p/a/file-out",
	} {
		p.expect(syscall.EACCES, head{"op": "list"}, dir, "")
		p.expect(syscall.EACCES, head{"op": "read"}, dir)
		for _, name := range []string{dir + "/file", dir + "/dir", dir + "/missing"} {
			expectRefusedEverywhere(p, name)
		}
	}
	p.expect(0, head{"op": "stat", "no_follow": true}, "/p/a/up")
	p.expect(syscall.EACCES, head{"op": "stat", "no_follow": true}, "/current")
	p.expect(syscall.EACCES, head{"op": "rename"}, "/p/a", "/p/a/dir/new")
	p.expect(syscall.EACCES, opening("a"), "/p/a/file-out")
	w.has("/p/b/dir/file", "/p/b/dir/file")

	w.must(w.admin.Rename(w.Context(), "/p/a", "/p/b/moved"))
	w.dir("/p/a", 0o777, 0, 0)
	p.expect(0, head{"op": "read"}, "/p/b/moved/file")
	p.expect(syscall.EACCES, head{"op": "list"}, "/p/a", "")
}

// expectRefusedEverywhere tries a path in each operation of the table that takes one.
func expectRefusedEverywhere(p *program, name string) {
	p.Helper()
	for op, o := range operations {
		switch h := (head{"op": op, "mode": "w", "sizes": []int{0}}); {
		case o.names == 0:
		case op == "remove_tree":
			p.expect(syscall.ENOTSUP, h, name)
		case op == "open":
			for _, mode := range []string{"r", "w", "x", "a"} {
				p.expect(syscall.EACCES, opening(mode), name)
			}
		case op == "rename":
			p.expect(syscall.EACCES, h, "/p/a/file", name)
			fallthrough
		case o.names == 2:
			p.expect(syscall.EACCES, h, name, "/p/a/new")
		default:
			p.expect(syscall.EACCES, h, name)
		}
	}
}
