package localapi

import (
	"encoding/binary"
	"fmt"
	"io/fs"
	"math"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"
	"golang.org/x/sys/unix"

	"gopherwood/internal/platform/test/testenv"
)

// TestLocalAPI shares a cluster among its parts. Each has its own servers and names.
func TestLocalAPI(t *testing.T) {
	shared := newWorld(t)
	for _, part := range []struct {
		name string
		run  func(*world)
	}{
		{"Permissions", permissions}, {"Ownership", ownership}, {"SetuidWhileOpen", setuidWhileOpen}, {"ReadOnly", readOnly},
		{"RealCredentials", realCredentials}, {"Reading", reading}, {"Writing", writing}, {"Names", naming}, {"LongPath", longPath},
		{"CloseToOpen", closeToOpen}, {"Disconnect", disconnect}, {"Outage", outage}, {"SealedBuffer", sealedBuffer},
		{"Limits", limits}, {"Connections", connectionLimits}, {"Malformed", malformed}, {"Close", closing},
		{"SharedHandles", sharedHandles}, {"WriteBackAtStop", writeBackAtStop}, {"GiveUpAtStop", giveUpAtStop},
		{"Bulk", bulk}, {"RemoveTree", removeTree},
	} {
		t.Run(part.name, func(t *testing.T) { part.run(&world{t, shared.network, shared.admin}) })
	}
}

func randomText(seed byte, n int) string {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(b)
	return string(b)
}

// reads checks the ranges that a read places.
func (p *program) reads(h head, names []string, want ...string) *reply {
	p.Helper()
	h["op"] = "read"
	r := p.call(h, names...)
	if got := p.data(r); r.Errno != 0 || !slices.Equal(got, want) {
		p.Errorf("%v %q: %.20q, %s; want %.20q", h, names, got, r.Error, want)
	}
	return r
}

func reading(w *world) {
	const digits, odd = "/0123456789", "/\xff\n"
	big := randomText(1, 2*chunkBytes+5)
	w.file(digits, 0o644, 0, 0)
	w.file(odd, 0o644, 0, 0)
	w.must(w.admin.WriteFile(w.Context(), "/big", []byte(big)), w.admin.WriteFile(w.Context(), "/empty", nil))
	p := w.listen(Config{}).as(callers["root"])

	r := p.reads(head{}, []string{"/big", "/none", "empty", "/", "/none/.." + odd}, big, "", "", "", odd)
	if e := r.Errors; len(e) != 2 || e[0].Index != 1 || e[0].Errno != syscall.ENOENT || e[1].Index != 3 || e[1].Errno != syscall.EISDIR || r.Need != 0 {
		w.Errorf("%+v", r)
	}
	starts, ends := []int64{1, -3, 9, 5, 50, math.MinInt64, 0}, []int64{4, -1, 99, 2, 60, math.MaxInt64, -99}
	want := []string{"012", "78", "89", "", "", digits, ""}
	p.reads(head{"files": slices.Repeat([]int{1}, len(starts)), "starts": starts, "ends": ends}, []string{"/none", digits}, want...)
	p.reads(head{"handle": p.open("r", digits), "starts": starts, "ends": ends}, nil, want...)
	p.reads(head{"starts": []int{chunkBytes - 1, 1}, "ends": []int{chunkBytes + 1, 2}}, []string{"/big", digits}, big[chunkBytes-1:][:2], "0")

	if r := p.reads(head{}, []string{"/big", "/none", "/big", digits, "/none"}, big, ""); r.Need != int64(len(big)+len(digits)) || len(r.Errors) != 1 {
		w.Errorf("more than fits: %+v", r)
	}
	p.setBuffer(len(digits))
	if r := p.reads(head{}, []string{digits, "/empty"}, digits, ""); r.Need != 0 {
		w.Errorf("exactly what fits: %+v", r)
	}
}

func writing(w *world) {
	w.dir("/w", 0o777, 0, 0)
	a := w.listen(Config{})
	p, other := a.as(callers["root"]), a.as(callers["root"])
	first, second := randomText(1, 2*chunkBytes+5), randomText(2, 1000)

	h := p.open("w", "/w/f")
	p.write(h, first)
	p.write(h, "")
	p.write(h, second)
	w.lacks("/w/f")
	p.expect(0, commit(h))
	w.has("/w/f", first+second)
	p.expect(syscall.EBADF, commit(h))

	h = p.open("w", "/w/f")
	p.write(h, "abandoned")
	p.expect(0, head{"op": "close", "handle": h})
	h = p.open("w", "/w/f")
	p.write(h, "short")
	w.has("/w/f", first+second)
	p.expect(0, commit(h))
	w.has("/w/f", "short")

	p.setBuffer(writeStep + 10)
	long := randomText(3, writeStep+10)
	p.put("x", "/w/long", long)
	w.has("/w/long", long)

	p.expect(syscall.EEXIST, opening("x"), "/w/f")
	late, replacing := p.open("x", "/w/race"), p.open("w", "/w/race")
	other.put("x", "/w/race", "winner")
	p.expect(syscall.EEXIST, commit(late))
	p.expect(syscall.EBADF, commit(late))
	w.has("/w/race", "winner")
	p.expect(0, commit(replacing))
	w.has("/w/race", "")

	h = p.open("a", "/w/log")
	w.has("/w/log", "")
	p.write(h, "1")
	other.put("a", "/w/log", "2")
	p.write(h, "3")
	p.expect(0, commit(h))
	w.listen(Config{}).as(callers["root"]).put("a", "/w/log", "4")
	w.has("/w/log", "1234")

	for _, mode := range []string{"r", "w", "a"} {
		p.expect(syscall.EISDIR, opening(mode), "/w")
		p.expect(syscall.EISDIR, opening(mode), "/")
		p.expect(syscall.ENOENT, opening(mode), "/w/none/f")
		p.expect(syscall.ENOTDIR, opening(mode), "/w/f/f")
	}
	w.dir("/w/gone", 0o777, 0, 0)
	h = p.open("w", "/w/gone/f")
	w.must(w.admin.Remove(w.Context(), "/w/gone"))
	if p.call(commit(h)).Errno == 0 {
		w.Error("a file is committed to a removed directory")
	}

	h = p.open("w", "/w/handles")
	p.expect(syscall.EBADF, head{"op": "read", "handle": h, "starts": []int{0}, "ends": []int{1}})
	p.expect(syscall.EBADF, head{"op": "write", "handle": p.open("r", "/w/f"), "bytes": 1})
	other.expect(syscall.EBADF, head{"op": "write", "handle": h, "bytes": 1})
}

func naming(w *world) {
	p := w.listen(Config{}).as(callers["root"])
	do := func(want syscall.Errno, op string, names ...string) *reply {
		w.Helper()
		return p.expect(want, head{"op": op, "perm": 0o755}, names...)
	}
	do(0, "mkdir", "/n")
	do(0, "mkdir", "/n/d")
	do(syscall.EEXIST, "mkdir", "/n")
	do(syscall.EEXIST, "mkdir", "/")
	w.file("/n/a", 0o644, alice, staff)
	w.file("/n/b", 0o644, alice, staff)
	modified := time.Unix(1_700_000_000, 123_456_789)
	w.must(w.admin.Symlink(w.Context(), "a", "/n/link"), w.admin.Chtimes(w.Context(), "/n/a", modified))
	if r := do(0, "list", "/n", "a"); !slices.Equal(r.names, []string{"b", "d", "link"}) || r.More || r.Attrs[1].Mode != syscall.S_IFDIR|0o755 || r.Attrs[2].Mode&syscall.S_IFMT != syscall.S_IFLNK {
		w.Errorf("%+v", r)
	}
	if r := p.expect(0, head{"op": "list", "no_attrs": true}, "/n", "a"); !slices.Equal(r.names, []string{"b", "d", "link"}) || r.Attrs != nil {
		w.Errorf("%+v", r)
	}
	r := do(syscall.ENOENT, "stat", "/n/link", "/n/none", "/n")
	if a := r.Attrs[0]; a.Mode != syscall.S_IFREG|0o644 || a.Size != 4 || a.MtimeNs != modified.UnixNano() || a.Nlink != 1 || r.Attrs[1] != nil || r.Attrs[2].Nlink != 3 {
		w.Errorf("%+v, %+v", a, r)
	}
	do(syscall.ENOTDIR, "list", "/n/a", "")
	do(syscall.ENOTEMPTY, "rmdir", "/n")
	do(syscall.ENOTDIR, "rmdir", "/n/a")
	do(syscall.EISDIR, "unlink", "/n/d")
	do(syscall.EBUSY, "rmdir", "/")
	do(syscall.ENOENT, "rename", "/n/none", "/n/a")
	do(0, "unlink", "/n/link")
	do(0, "rename", "/n/a", "/n/b")
	w.has("/n/b", "/n/a")
	w.lacks("/n/a")

	var g errgroup.Group
	g.SetLimit(32)
	for i := range maxItems + 1 {
		g.Go(func() error { return w.admin.Mkdir(w.Context(), fmt.Sprintf("/n/d/%05d", i), 0o755) })
	}
	w.must(g.Wait())
	page := do(0, "list", "/n/d", "")
	if rest := do(0, "list", "/n/d", page.names[len(page.names)-1]); len(page.names) != maxItems || len(page.Attrs) != maxItems || !page.More || len(rest.names) != 1 || rest.More {
		w.Errorf("pages of %d and %d names", len(page.names), len(rest.names))
	}
}

// longPath: its error does not depend on how many paths the request has.
func longPath(w *world) {
	p, long := w.listen(Config{}).as(callers["root"]), strings.Repeat("/x", 3000)
	for _, op := range []string{"stat", "read", "r", "w", "a", "list", "mkdir"} {
		if got := p.try(op, long); got != syscall.ENAMETOOLONG {
			w.Errorf("%s: %v", op, got)
		}
	}
	p.expect(syscall.ENAMETOOLONG, head{"op": "stat"}, long, "/")
}

// closeToOpen never waits: each request sees what another client has closed, and a handle keeps its file.
func closeToOpen(w *world) {
	p, name := w.listen(Config{AllowOther: true}).as(callers["eve"]), []string{"/shared"}
	p.expect(syscall.ENOENT, head{"op": "read"}, name...)
	w.file("/shared", 0o644, 0, 0)
	p.reads(head{}, name, "/shared")
	for _, text := range []string{"a longer text", "short"} {
		f, err := w.admin.OpenFile(w.Context(), "/shared", os.O_WRONLY|os.O_TRUNC, 0)
		w.must(err)
		_, err = f.Write([]byte(text))
		w.must(err, f.Close())
		p.reads(head{}, name, text)
	}
	h := p.open("r", "/shared")
	w.file("/shared", 0o644, 0, 0)
	p.reads(head{}, name, "/shared")
	w.must(w.admin.Chmod(w.Context(), "/shared", 0o600))
	p.expect(syscall.EACCES, head{"op": "read"}, name...)
	w.must(w.admin.Remove(w.Context(), "/shared"))
	p.expect(syscall.ENOENT, head{"op": "stat"}, name...)
	p.reads(head{"handle": h, "starts": []int{0}, "ends": []int{99}}, nil, "short")
}

// isFree reports whether n units of a quota are unused.
func isFree(quota *semaphore.Weighted, n int64) bool {
	ok := quota.TryAcquire(n)
	if ok {
		quota.Release(n)
	}
	return ok
}

// awaitReleased waits until the only program of a server holds nothing.
func (a *api) awaitReleased(p *program) {
	a.Helper()
	promptly.Until(a, "the connection is released", func() bool { return a.connections() == 0 })
	if u := p.user; !isFree(u.bufferBytes, userBufferBytes) || !isFree(u.handles, userHandles) || !isFree(u.requests, userRequests) {
		a.Error("a quota is still in use")
	}
}

func disconnect(w *world) {
	w.dir("/dis", 0o777, 0, 0)
	w.file("/dis/old", 0o666, 0, 0)
	a := w.listen(Config{})
	p := a.as(callers["root"])
	removed := func() int {
		s, err := w.admin.Status(w.Context())
		w.must(err)
		return s.Removed
	}
	before := removed()
	p.open("r", "/dis/old")
	p.expect(syscall.ENOENT, opening("r"), "/dis/none")
	p.write(p.open("x", "/dis/new"), randomText(1, 2*chunkBytes))
	h := p.open("w", "/dis/old")
	p.write(h, "partial")
	whole := frame(fmt.Sprintf(`{"op":"close","handle":%d,"commit":true}`, h), "")
	p.sendRaw(whole[:len(whole)-1])
	w.must(p.socket.Close())
	a.awaitReleased(p)
	w.lacks("/dis/new")
	w.has("/dis/old", "/dis/old")
	promptly.Until(w, "both unnamed files are up for collection", func() bool { return removed() >= before+2 })
}

// outage: a request that waits for the cluster ends with its caller, and has no effect when the cluster returns.
func outage(w *world) {
	a := w.listen(Config{})
	reader, writer := a.as(callers["eve"]), a.as(callers["root"])
	h := writer.open("w", "/outage")
	a.cut.Store(true)
	writer.write(h, "buffered")
	writer.send(commit(h))
	reader.send(head{"op": "read"}, "/ready")
	for _, p := range []*program{reader, writer} {
		promptly.Until(w, "the request is in progress", func() bool { return !isFree(p.user.requests, userRequests) })
		w.must(p.socket.Close())
	}
	promptly.Until(w, "the reader is released during the outage", func() bool {
		return a.connections() <= 1 && isFree(reader.user.bufferBytes, userBufferBytes)
	})
	time.Sleep(2 * watchEvery) // the server has noticed that the writer is gone, too
	a.cut.Store(false)
	a.awaitReleased(writer)
	w.lacks("/outage")
}

func sealedBuffer(w *world) {
	w.file("/sealed", 0o644, 0, 0)
	p := w.listen(Config{}).as(callers["root"])
	for _, size := range []int64{0, int64(len(p.buffer)) - 1, int64(len(p.buffer)) + 1} {
		if err := unix.Ftruncate(p.fd, size); err != unix.EPERM {
			w.Fatalf("ftruncate to %d: %v", size, err)
		}
	}
	if _, err := unix.FcntlInt(uintptr(p.fd), unix.F_ADD_SEALS, unix.F_SEAL_FUTURE_WRITE); err == nil {
		w.Error("the caller can add a seal")
	}
	w.must(unix.Fallocate(p.fd, unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, 0, int64(len(p.buffer))))
	p.reads(head{}, []string{"/sealed"}, "/sealed")
}

func limits(w *world) {
	w.file("/limits", 0o644, 0, 0)
	a := w.listen(Config{AllowOther: true})
	p, same, other := a.as(callers["eve"]), a.as(callers["eve"]), a.as(callers["bob"])
	// exhaust takes n units of a quota, as the same user's other connections would.
	exhaust := func(quota *semaphore.Weighted, n int64) (release func()) {
		promptly.Until(w, "the quota is free", func() bool { return quota.TryAcquire(n) })
		return func() { quota.Release(n) }
	}

	names, zeros := slices.Repeat([]string{"/limits"}, maxItems+1), make([]int, maxItems+1)
	for _, op := range []string{"stat", "read"} {
		if r := p.expect(0, head{"op": op}, names[1:]...); len(r.Attrs)+len(r.Sizes) != maxItems {
			w.Errorf("%s has %d results", op, len(r.Attrs)+len(r.Sizes))
		}
		p.expect(syscall.E2BIG, head{"op": op}, names...)
	}
	p.expect(syscall.E2BIG, head{"op": "read", "files": zeros, "starts": zeros, "ends": zeros}, "/limits")
	p.expect(syscall.EINVAL, head{"op": "read", "files": zeros}, "/limits")

	for _, n := range []int{-1, 0, maxBufferBytes + 1} {
		p.expect(syscall.EINVAL, head{"op": "buffer", "bytes": n})
	}
	size := len(p.buffer)
	release := exhaust(p.user.bufferBytes, userBufferBytes-maxBufferBytes-int64(size))
	p.setBuffer(maxBufferBytes)
	same.expect(syscall.ENOMEM, head{"op": "buffer", "bytes": size + 1})
	same.reads(head{}, names[:1], "/limits") // its old buffer stays
	other.setBuffer(size + 1)
	p.setBuffer(size)
	same.setBuffer(maxBufferBytes)
	release()

	release = exhaust(p.user.handles, userHandles-1)
	h := p.open("r", "/limits")
	same.expect(syscall.EMFILE, opening("r"), "/limits")
	other.open("r", "/limits")
	p.expect(0, commit(h))
	same.open("r", "/limits")
	release()

	release = exhaust(p.user.requests, userRequests)
	p.send(head{"op": "stat"}, "/limits")
	other.expect(0, head{"op": "stat"}, "/limits")
	w.must(p.socket.SetReadDeadline(time.Now().Add(20 * time.Millisecond)))
	if _, err := p.socket.Read(make([]byte, 1)); !os.IsTimeout(err) {
		w.Fatalf("a request beyond the limit does not wait: %v", err)
	}
	if release(); p.receive().errno() != 0 {
		w.Error("a request that has waited fails")
	}
}

func connectionLimits(w *world) {
	a := w.listen(Config{})
	var joined []*conn
	join := func(id uint32) {
		c := &conn{}
		c.caller.UID = id
		w.must(a.s.users.join(c))
		joined = append(joined, c)
	}
	leaveAll := func() {
		for _, c := range joined {
			a.s.users.leave(c)
		}
		joined = nil
	}
	lastOne := func(want syscall.Errno) {
		w.Helper()
		last, hello := a.dial()
		if p, refusal := a.dial(); hello.Errno != 0 || refusal.Errno != want || !p.isClosed() {
			w.Errorf("the last connection gets %+v, and the next %+v; want %v", hello, refusal, want)
		}
		w.must(last.socket.Close())
		leaveAll()
		promptly.Until(w, "all have left", func() bool { return a.connections() == 0 })
	}
	for range userConnections - 1 {
		join(uint32(os.Geteuid()))
	}
	lastOne(syscall.EMFILE)
	for id := range uint32(maxConnections - 1) {
		join(1<<30 + id)
	}
	lastOne(syscall.ENFILE)
	a.s.users.mu.Lock()
	defer a.s.users.mu.Unlock()
	if n := len(a.s.users.byID); n > 0 {
		w.Errorf("%d users are remembered", n)
	}
}

func malformed(w *world) {
	a := w.listen(Config{})
	lengths := func(head, names uint32) []byte {
		return binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(nil, head), names)
	}
	for _, tt := range []struct {
		frame []byte
		want  syscall.Errno
	}{
		{lengths(maxHeadBytes+1, 0), syscall.E2BIG},
		{lengths(2, maxNamesBytes+1), syscall.E2BIG},
		{lengths(math.MaxUint32, 1), syscall.E2BIG},
		{frame("", ""), syscall.EPROTO},
		{frame("{", ""), syscall.EPROTO},
		{frame("[]", ""), syscall.EPROTO},
		{frame(`{"op":"close","handle":-1}`, ""), syscall.EPROTO},
		{frame(`{"op":"buffer","bytes":1e30}`, ""), syscall.EPROTO},
		{frame(`{"op":"stat"}`, "/a\x00/b"), syscall.EPROTO},
	} {
		p, _ := a.dial()
		if p.sendRaw(tt.frame); p.receive().Errno != tt.want || !p.isClosed() {
			w.Errorf("%q does not end the connection with %v", tt.frame, tt.want)
		}
	}
	promptly.Until(w, "those connections are released", func() bool { return a.connections() == 0 })

	p, _ := a.dial() // it has no buffer
	if r := p.expect(0, head{"op": "read", "unknown": "field"}, "/ready"); r.Need == 0 || len(r.Sizes) > 0 {
		w.Errorf("a read without a buffer: %+v", r)
	}
	p = a.as(callers["root"])
	h, one := p.open("w", "/malformed"), []int{1}
	p.expect(syscall.ENOSYS, head{})
	p.expect(syscall.ENOSYS, head{"op": "chmod"}, "/ready")
	p.expect(syscall.EBADF, head{"op": "close"})
	p.expect(syscall.EINVAL, head{"op": "rename"}, "/ready")
	p.expect(syscall.EINVAL, head{"op": "open", "mode": "r"})
	for _, q := range []head{
		{"op": "open", "mode": "r+"}, {"op": "list"}, {"op": "buffer", "bytes": 1},
		{"op": "read", "files": one}, {"op": "read", "files": []int{-1}}, {"op": "read", "starts": one}, {"op": "read", "ends": one},
		{"op": "read", "starts": []int{0, 0}, "ends": []int{1, 1}},
	} {
		p.expect(syscall.EINVAL, q, "/ready")
	}
	for _, n := range []int{-1, len(p.buffer) + 1} {
		p.expect(syscall.EINVAL, head{"op": "write", "handle": h, "bytes": n})
	}
	p.write(h, "still usable")
	p.expect(0, commit(h))
	w.has("/malformed", "still usable")
}

func closing(w *world) {
	a := w.listen(Config{})
	p, _ := a.dial() // as the user who runs the test
	w.dir("/public", 0o777, 0, 0)
	p.open("w", "/public/closing")
	w.must(a.s.Close(w.Context()))
	if _, err := os.Lstat(a.s.cfg.Socket); !p.isClosed() || !os.IsNotExist(err) {
		w.Errorf("the connection or the socket is left: %v", err)
	}
	promptly.Until(w, "the connection is released", func() bool { return a.connections() == 0 })
	w.lacks("/public/closing")
}

func TestSocketTakeover(t *testing.T) {
	w, path := &world{T: t}, testenv.SocketPath(t)
	first, err := listen(path, 0o600)
	w.must(err)
	if _, err := listen(path, 0o600); err == nil || !strings.Contains(err.Error(), "another process") {
		t.Fatalf("a live socket: %v", err)
	}
	connects := func() {
		t.Helper()
		c, err := net.Dial("unix", path)
		w.must(err)
		w.must(c.Close())
	}
	connects()
	first.SetUnlinkOnClose(false) // as when its process is killed
	w.must(first.Close())
	second, err := listen(path, 0o600)
	w.must(err)
	connects()
	w.must(second.Close(), os.WriteFile(path, []byte("data"), 0o600))
	if _, err := listen(path, 0o600); err == nil {
		t.Error("a file is replaced")
	}
	if _, err := listen(path+strings.Repeat("x", maxSocketPath), 0o600); err == nil || !strings.Contains(err.Error(), "limit") {
		t.Errorf("a long path: %v", err)
	}
}

func TestSocketDirectory(t *testing.T) {
	w, parent := &world{T: t}, filepath.Dir(testenv.SocketPath(t))
	dir := filepath.Join(parent, "dir")
	w.must(ensureOwnDir(dir), ensureOwnDir(dir), os.Symlink(dir, dir+".link"))
	if ensureOwnDir(dir+".link") == nil {
		t.Error("a symbolic link is accepted")
	}
	for _, mode := range []fs.FileMode{0o775, 0o757} {
		if w.must(os.Chmod(dir, mode)); ensureOwnDir(dir) == nil {
			t.Errorf("mode %o is accepted", mode)
		}
	}
	for mode, want := range map[fs.FileMode]bool{0o711: ReachableByAll(dir), 0o750: false, 0o705: false} {
		if w.must(os.Chmod(dir, mode), os.MkdirAll(dir+"/sub", 0o755), os.Chmod(dir+"/sub", 0o755)); ReachableByAll(dir+"/sub/mnt") != want {
			t.Errorf("below a directory of mode %o: want %t", mode, want)
		}
	}
}
