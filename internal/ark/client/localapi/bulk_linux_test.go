package localapi

import (
	"os"
	"syscall"

	"gopherwood/internal/ark/metadata/namespace"
)

func bulk(w *world) {
	w.dir("/bulk", 0o777, 0, 0)
	w.dir("/bulk/closed", 0o755, 0, 0)
	w.file("/bulk/closed/f", 0o644, 0, 0)
	user := caller{}
	user.UID = 4321
	p := w.listen(Config{}).as(user)
	large := randomText(2, chunkBytes+1)
	copy(p.buffer, "abc"+large)
	put := func(sizes ...int) head { return head{"op": "put", "mode": "w", "perm": 0o644, "sizes": sizes} }
	p.expect(0, put(3, 0, len(large)), "/bulk/a", "/bulk/b", "/bulk/c")
	w.has("/bulk/a", "abc")
	w.has("/bulk/b", "")
	w.has("/bulk/c", large)
	if r := p.expect(0, head{"op": "list", "kinds": true}, "/bulk", ""); r.Kinds != "8884" || len(r.Attrs) > 0 {
		w.Errorf("the listing has the kinds %q, and %d attributes", r.Kinds, len(r.Attrs))
	}

	p.expect(syscall.EACCES, put(1, 1), "/bulk/closed/f", "/bulk/last")
	w.has("/bulk/closed/f", "/bulk/closed/f")
	w.lacks("/bulk/last")
	for _, sizes := range [][]int{{1}, {1, -1}, {1, len(p.buffer)}} {
		p.expect(syscall.EINVAL, put(sizes...), "/bulk/a", "/bulk/b")
	}

	p.expect(syscall.EACCES, head{"op": "unlink_all"}, "/bulk/closed/f", "/bulk/a")
	p.expect(0, head{"op": "unlink_all"}, "/bulk/a", "/bulk/b")
	w.lacks("/bulk/a")
	w.lacks("/bulk/b")
}

func removeTree(w *world) {
	stranger := caller{}
	stranger.UID = uint32(os.Geteuid() + 1)
	a := w.listen(Config{})
	stranger.Client = a.s.client
	w.dir("/trees", 0o777, 0, 0)
	w.dir("/trees/t", 0o777, 0, 0)
	w.dir("/trees/t/d", 0o777, 0, 0)
	w.file("/trees/t/d/f", 0o600, 0, 0)
	mayRemove := func() bool {
		top, err := a.s.client.Lookup(w.Context(), namespace.Root, "trees")
		w.must(err)
		return stranger.CheckEmptying(w.Context(), &top) == nil
	}
	if !mayRemove() {
		w.Error("a tree that all may change is taken for protected")
	}
	a.as(stranger).expect(syscall.ENOTSUP, head{"op": "remove_tree"}, "/trees/t")
	for _, mode := range []os.FileMode{0o755, 0o777 | os.ModeSticky} {
		w.must(w.admin.Chmod(w.Context(), "/trees/t/d", mode))
		if mayRemove() {
			w.Errorf("a directory with the mode %v is not protected", mode)
		}
	}

	root := a.as(callers["root"])
	root.expect(syscall.EBUSY, head{"op": "remove_tree"}, "/")
	root.expect(syscall.ENOTDIR, head{"op": "remove_tree"}, "/trees/t/d/f")
	root.expect(0, head{"op": "remove_tree"}, "/trees/t")
	w.lacks("/trees/t")
}
