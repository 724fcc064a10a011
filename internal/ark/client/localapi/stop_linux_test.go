package localapi

import (
	"context"
	"strings"
	"syscall"
)

func (p *program) writeAt(want syscall.Errno, owner *program, handle uint64, offset int, data string) {
	p.Helper()
	n := copy(p.buffer, data)
	p.expect(want, head{"op": "write", "owner": owner.key, "handle": handle, "offset": offset, "bytes": n})
}

func sharedHandles(w *world) {
	w.dir("/sharing", 0o777, 0, 0)
	a := w.listen(Config{})
	owner, first, second := a.as(callers["root"]), a.as(callers["root"]), a.as(callers["root"])
	open := head{"op": "open", "mode": "w", "owner": owner.key, "handle": 7}
	first.expect(0, open, "/sharing/f")
	first.expect(syscall.EINVAL, open, "/sharing/g")
	first.writeAt(0, owner, 7, 0, "abc")
	w.must(first.socket.Close())

	stranger := caller{}
	stranger.UID = 4321
	a.as(stranger).writeAt(syscall.ENOTCONN, owner, 7, 3, "another user's")
	second.expect(syscall.EBADF, commit(7))
	second.writeAt(syscall.EINVAL, owner, 7, 4, "after a gap")
	second.writeAt(0, owner, 7, 0, "ab")
	second.writeAt(0, owner, 7, 2, "cde")
	second.expect(0, head{"op": "close", "owner": owner.key, "handle": 7, "commit": true})
	w.has("/sharing/f", "abcde")

	second.expect(0, open, "/sharing/g")
	w.must(owner.socket.Close())
	promptly.Until(w, "the handle ends with its owner", func() bool {
		return second.call(head{"op": "write", "owner": owner.key, "handle": 7}).Errno == syscall.ENOTCONN
	})
	w.lacks("/sharing/g")
}

func writeBackAtStop(w *world) {
	w.dir("/stop", 0o777, 0, 0)
	a := w.listen(Config{})
	owner, p := a.as(callers["root"]), a.as(callers["root"])
	shared := p.expect(0, head{"op": "open", "mode": "a", "owner": owner.key}, "/stop/shared").Handle
	p.writeAt(0, owner, shared, 0, "line")
	p.write(p.open("w", "/stop/unfinished"), "half")
	p.send(head{"op": "write", "handle": p.open("a", "/stop/own"), "bytes": copy(p.buffer, "in flight")})

	if err := a.s.Close(w.Context()); err == nil || !strings.Contains(err.Error(), "/stop/unfinished") {
		w.Errorf("Close does not name the unfinished file: %v", err)
	}
	w.has("/stop/shared", "line")
	w.has("/stop/own", "in flight")
	w.lacks("/stop/unfinished")
	if r := p.receive(); r.Errno != 0 || !p.isClosed() { // as a caller of revision 1 expects
		w.Errorf("the request in flight gets %+v, or a further frame", r)
	}
	if last := owner.receive(); last.Errno != syscall.ESHUTDOWN || last.Appended[shared] != 4 || !owner.isClosed() {
		w.Errorf("the owner's last frame is %+v", last)
	}
}

func giveUpAtStop(w *world) {
	a := w.listen(Config{})
	owner, p := a.as(callers["root"]), a.as(callers["root"])
	h := p.expect(0, head{"op": "open", "mode": "a", "owner": owner.key}, "/given-up").Handle
	a.cut.Store(true)
	p.writeAt(0, owner, h, 0, "line")
	giveUp, cancel := context.WithCancel(w.Context())
	cancel()
	if err := a.s.Close(giveUp); err == nil {
		w.Error("Close has succeeded without the servers")
	}
	if last := owner.receive(); len(last.Appended) > 0 {
		w.Errorf("data that are not durable are confirmed: %+v", last)
	}
}
