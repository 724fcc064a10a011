package localapi

import (
	"net"
	"os"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"

	"gopherwood/internal/ark/client/access"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/platform/test/testenv"
)

const (
	alice, staff = 1001, 2001
	bob, carol   = 1002, 1003
	eve, guests  = 1004, 2002
)

// callers are root, the owner of most files, two members of their group, and somebody else.
var callers = map[string]caller{
	"root":  {},
	"alice": {Caller: access.Caller{User: unixmode.User{UID: alice, GID: staff}}},
	"bob":   {Caller: access.Caller{User: unixmode.User{UID: bob, GID: staff}}},
	"carol": {Caller: access.Caller{User: unixmode.User{UID: carol, GID: guests, Groups: []uint32{7, staff}}}},
	"eve":   {Caller: access.Caller{User: unixmode.User{UID: eve, GID: guests, Groups: []uint32{7}}}},
}

// try performs an operation. Besides those of the protocol, the modes of open are operations, which do not commit.
func (p *program) try(op string, names ...string) syscall.Errno {
	p.Helper()
	switch op {
	case "r", "w", "x", "a":
		r := p.call(opening(op), names...)
		if r.Errno == 0 {
			p.expect(0, head{"op": "close", "handle": r.Handle})
		}
		return r.Errno
	case "lstat":
		return p.call(head{"op": "stat", "no_follow": true}, names...).errno()
	case "list":
		names = append(names, "")
	}
	clear(p.buffer[:100])
	r := p.call(head{"op": op, "perm": 0o755}, names...)
	if r.errno() != 0 && (p.buffer[0] != 0 || len(r.names) > 0 || len(r.Attrs) > 0 && r.Attrs[0] != nil) {
		p.Errorf("%s %q has failed, but reveals %+v", op, names, r)
	}
	return r.errno()
}

func permissions(w *world) {
	w.dir("/p", 0o755, 0, 0)
	for name, mode := range map[string]uint32{"private": 0o700, "group": 0o770, "public": 0o777, "sticky": 0o1777, "blind": 0o711, "nosearch": 0o766} {
		w.dir("/p/"+name, mode, alice, staff)
		w.file("/p/"+name+"/f", 0o666, alice, staff)
	}
	w.dir("/p/private/open", 0o777, alice, staff)
	w.file("/p/private/open/f", 0o666, alice, staff)
	for _, name := range []string{"600", "640", "604", "066", "622"} {
		w.file("/p/public/"+name, uint32(name[0]-'0')<<6|uint32(name[1]-'0')<<3|uint32(name[2]-'0'), alice, staff)
	}
	for _, name := range []string{"bobs", "bobs2", "bobs3"} {
		w.file("/p/sticky/"+name, 0o666, bob, staff)
	}
	w.file("/p/public/eves", 0o600, eve, guests)
	w.dir("/p/public/alices", 0o755, alice, staff)
	for link, target := range map[string]string{"to600": "600", "toNew": "../private/new", "toFree": "../group/free"} {
		w.must(w.admin.Symlink(w.Context(), target, "/p/public/"+link))
	}
	w.must(w.admin.Symlink(w.Context(), "../public/f", "/p/sticky/planted"))
	for link, target := range map[string]string{"in": "private/f", "via": "/p/private/open", "detour": "private/../public/f", "private/out": "../public/f", "secret": "public/600"} {
		w.must(w.admin.Symlink(w.Context(), target, "/p/"+link))
	}

	a, programs := w.listen(Config{AllowOther: true}), map[string]*program{}
	for name, who := range callers {
		programs[name] = a.as(who)
	}
	const denied, all = syscall.EACCES, "root alice bob carol eve"
	for _, tt := range []struct {
		who, ops, names string
		want            syscall.Errno
	}{
		// The mode of the file. Only the caller's own class counts.
		{all, "stat", "public/600", 0},
		{"root alice", "read r w a", "public/600", 0},
		{"bob eve", "read r w a", "public/600", denied},
		{"eve", "read r a", "secret", denied},
		{"bob carol", "read r", "public/640", 0},
		{"bob carol eve", "w a", "public/640", denied},
		{"eve", "read r", "public/640", denied},
		{"bob carol", "read r", "public/604", denied},
		{"eve", "read r", "public/604", 0},
		{"alice", "read r w a", "public/066", denied},
		{"root carol", "read w", "public/066", 0},
		{"eve", "read r", "public/622", denied},
		{"eve", "a", "public/622", 0},

		// The directories on the way.
		{"root alice", "stat read r a", "private/open/f", 0},
		{"bob eve", "stat lstat read r w x a unlink", "private/f", denied},
		{"bob eve", "stat read r w x a mkdir unlink rmdir list", "private/none", denied},
		{"eve", "stat read r w x a unlink", "private/open/f", denied},
		{"eve", "stat read w", "private/f/x", denied},
		{"eve", "list", "private/open", denied},
		{"eve", "stat read w a unlink", "nosearch/f", denied},
		{"bob carol", "stat read", "group/f", 0},
		{"eve", "stat read", "group/f", denied},
		{"eve", "stat read a", "blind/f", 0},
		{"eve", "list", "blind", denied},
		{"eve", "list", "private", denied},
		{"carol", "list", "group", 0},
		{"alice", "stat", "private/none", syscall.ENOENT},

		// Those behind symbolic links.
		{"bob eve", "w a", "public/to600", denied},
		{"bob eve", "w a", "public/toNew", denied},
		{"eve", "w a", "public/toFree", denied},
		{"bob", "w a", "public/toFree", 0},
		{"eve", "w", "detour", denied},
		{"alice", "w", "detour", 0},
		{"eve", "w", "sticky/planted", denied},
		{"alice", "stat read", "in", 0},
		{"eve", "lstat", "in", 0},
		{"eve", "stat read r a", "in", denied},
		{"eve", "stat lstat read w a unlink", "via/f", denied},
		{"eve", "x mkdir", "via/new", denied},
		{"eve", "list", "via", denied},
		{"eve", "stat read", "detour", denied},
		{"eve", "stat read", "private/out", denied},

		// Changes of directories. The later rows depend on the earlier ones.
		{"eve", "w x a mkdir", "blind/new", denied},
		{"eve", "w unlink", "blind/f", denied},
		{"eve", "rename", "blind/f public/new", denied},
		{"eve", "rename", "public/eves blind/new", denied},
		{"eve", "rename", "public/eves via/new", denied},
		{"eve", "rmdir", "public", denied},
		{"eve", "rename", "public/alices sticky/new", denied},
		{"eve", "rename", "public/alices public/renamed", 0},
		{"carol", "w x mkdir rmdir a unlink", "group/new", 0},
		{"eve", "unlink", "public/600", 0},
		{"carol eve", "w unlink", "sticky/bobs", syscall.EPERM},
		{"eve", "rename", "sticky/bobs public/new", syscall.EPERM},
		{"eve", "rename", "public/eves sticky/bobs", syscall.EPERM},
		{"eve", "a", "sticky/bobs", 0},
		{"eve", "rename", "public/eves sticky/eves", 0},
		{"bob", "w unlink", "sticky/bobs", 0},
		{"alice", "unlink", "sticky/bobs2", 0},
		{"root", "unlink", "sticky/bobs3", 0},
	} {
		names := strings.Fields("/p/" + strings.ReplaceAll(tt.names, " ", " /p/"))
		for _, who := range strings.Fields(tt.who) {
			for _, op := range strings.Fields(tt.ops) {
				if got := programs[who].try(op, names...); got != tt.want {
					w.Errorf("%s: %s %s: errno %d (%v), want %d", who, op, tt.names, got, got, tt.want)
				}
			}
		}
	}
	w.has("/p/blind/f", "/p/blind/f")

	p := programs["eve"]
	r := p.call(head{"op": "read"}, "/p/private/f", "/p/public/f", "/p/public/640", "/p/in")
	if got := p.data(r); len(r.Errors) != 3 || !slices.Equal(got, []string{"", "/p/public/f", "", ""}) {
		w.Errorf("a batch: %q, %+v", got, r.Errors)
	}

	h := p.open("w", "/p/sticky/late")
	w.file("/p/sticky/late", 0o666, bob, staff)
	p.expect(syscall.EPERM, commit(h))
	h = p.open("w", "/p/public/f")
	w.file("/p/public/f", 0o600, bob, staff)
	p.expect(denied, commit(h))
	w.has("/p/sticky/late", "/p/sticky/late")
	w.has("/p/public/f", "/p/public/f")
}

// owned checks the permission bits and the owner that a program sees.
func (p *program) owned(name string, mode, uid, gid uint32) {
	p.Helper()
	if a := p.expect(0, head{"op": "stat"}, name).Attrs[0]; a.Mode&0o7777 != mode || a.UID != uid || a.GID != gid {
		p.Errorf("%s has mode %o and owner %d:%d, want %o and %d:%d", name, a.Mode&0o7777, a.UID, a.GID, mode, uid, gid)
	}
}

func ownership(w *world) {
	w.dir("/o", 0o777, 0, 0)
	w.dir("/o/setgid", 0o2777, alice, staff)
	a := w.listen(Config{AllowOther: true})
	p := a.as(callers["eve"])
	for dir, gid := range map[string]uint32{"/o/": guests, "/o/setgid/": staff} {
		for _, mode := range []string{"w", "x", "a"} {
			p.expect(0, commit(p.expect(0, head{"op": "open", "mode": mode, "perm": 0o6751}, dir+mode).Handle))
			p.owned(dir+mode, 0o751, eve, gid)
		}
		p.expect(0, head{"op": "mkdir", "perm": 0o750}, dir+"d")
	}
	p.owned("/o/d", 0o750, eve, guests)
	p.owned("/o/setgid/d", 0o2750, eve, staff)

	for _, who := range []string{"root", "carol", "eve"} {
		w.file("/o/replaced", 0o6776, alice, staff)
		a.as(callers[who]).put("w", "/o/replaced", "new")
		p.owned("/o/replaced", 0o776, alice, staff)
	}
	w.file("/o/setuid", 0o6777, alice, staff)
	p.put("a", "/o/setuid", "more")
	p.owned("/o/setuid", 0o777, alice, staff)
}

// setuidWhileOpen: as on Linux, each write clears the bit, not only the open.
func setuidWhileOpen(w *world) {
	w.file("/program", 0o777, alice, staff)
	p := w.listen(Config{AllowOther: true}).as(callers["eve"])
	h := p.open("a", "/program")
	w.must(w.admin.SetAttributes(w.Context(), "/program", attrs(0o4755, alice, staff)))
	p.write(h, "more")
	p.expect(0, commit(h))
	p.owned("/program", 0o755, alice, staff)
}

func readOnly(w *world) {
	w.dir("/ro", 0o777, 0, 0)
	w.file("/ro/f", 0o666, 0, 0)
	a := w.listen(Config{ReadOnly: true})
	if _, hello := a.dial(); !hello.ReadOnly {
		w.Errorf("the greeting is %+v", hello)
	}
	p := a.as(callers["root"])
	for _, op := range []string{"w", "x", "a", "mkdir", "unlink", "rmdir"} {
		if got := p.try(op, "/ro/f"); got != syscall.EROFS {
			w.Errorf("%s: %v", op, got)
		}
	}
	p.expect(syscall.EROFS, head{"op": "rename"}, "/ro/f", "/ro/g")
	p.expect(0, head{"op": "read"}, "/ro/f")
	p.expect(0, commit(p.open("r", "/ro/f")))
	w.has("/ro/f", "/ro/f")
}

// dialAs connects from a thread that has given up root for other credentials.
func (a *api) dialAs(who caller) (socket net.Conn, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // the thread ends with the goroutine
		_, _, errno := unix.RawSyscall(unix.SYS_SETGROUPS, uintptr(len(who.Groups)), uintptr(unsafe.Pointer(unsafe.SliceData(who.Groups))), 0)
		if errno == 0 {
			_, _, errno = unix.RawSyscall(unix.SYS_SETRESGID, 0, uintptr(who.GID), 0)
		}
		if errno == 0 {
			_, _, errno = unix.RawSyscall(unix.SYS_SETRESUID, 0, uintptr(who.UID), 0)
		}
		if errno != 0 {
			err = errno
			return
		}
		socket, err = net.Dial("unix", a.s.cfg.Socket)
		_, _, _ = unix.RawSyscall(unix.SYS_SETRESUID, 0, 0, 0) // the main thread would not end
	}()
	<-done
	return socket, err
}

// realCredentials takes the callers from the kernel.
func realCredentials(w *world) {
	w.dir("/real", 0o777, 0, 0)
	shared, private := w.listen(Config{AllowOther: true}), w.listen(Config{})
	p, hello := private.dial()
	if hello.Errno != 0 || hello.Version != 1 || hello.FileSystem == "0" || !slices.Equal(hello.Servers, []string{clusterAddr}) || hello.ReadOnly {
		w.Errorf("the greeting is %+v", hello)
	}
	p.expect(0, head{"op": "mkdir", "perm": 0o700}, "/real/own")
	p.owned("/real/own", 0o700, uint32(os.Geteuid()), uint32(os.Getegid()))
	for a, want := range map[*api]os.FileMode{shared: 0o666, private: 0o600} {
		if info, err := os.Stat(a.s.cfg.Socket); err != nil || info.Mode().Perm() != want {
			w.Errorf("the socket: %v, %v; want mode %o", info, err, want)
		}
	}

	testenv.NeedSharedTempDir(w)
	w.file("/real/staff", 0o640, alice, staff)
	for name, want := range map[string]syscall.Errno{"carol": 0, "eve": syscall.EACCES} {
		socket, err := shared.dialAs(callers[name])
		if err == syscall.EPERM || err == syscall.EINVAL {
			testenv.Missing(w, "root, to connect as other users")
		}
		w.must(err)
		p := w.program(socket)
		p.receive()
		p.expect(want, opening("r"), "/real/staff")
		p.expect(0, head{"op": "mkdir", "perm": 0o700}, "/real/"+name)
		p.owned("/real/"+name, 0o700, callers[name].UID, guests)
	}
	w.must(os.Chmod(private.s.cfg.Socket, 0o666)) // as between its creation and the server's chmod, with a umask of 0
	socket, err := private.dialAs(callers["eve"])
	w.must(err)
	if p := w.program(socket); p.receive().Errno != syscall.EACCES || !p.isClosed() {
		w.Error("another user is served without AllowOther")
	}
}
