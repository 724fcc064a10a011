package localapi

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/concurrent"
)

// conn is a caller's connection. One goroutine owns it.
type conn struct {
	s       *Server
	socket  *net.UnixConn
	caller  caller
	user    *user
	buffer  sharedBuffer
	handles *handles
	idle    chan struct{} // is closed when it has served its last request
}

// operation is a kind of request.
type operation struct {
	names   int  // how many it has, or anyNames
	changes bool // is refused by a read-only server
	serve   func(context.Context, *conn, *request, *response) error
}

const anyNames = -1

var operations = map[string]operation{
	"buffer": {0, false, serveBuffer},
	"stat":   {anyNames, false, serveStat},
	"list":   {2, false, serveList},
	"read":   {anyNames, false, serveRead},
	"open":   {1, false, serveOpen},
	"write":  {0, true, serveWrite},
	"close":  {0, false, serveClose},
	"mkdir":  {1, true, serveMkdir},
	"unlink": {1, true, serveRemove(0)},
	"rmdir":  {1, true, serveRemove(wire.IsDir)},
	"touch":  {1, true, serveTouch},
	"rename": {2, true, serveRename},

	"put":         {anyNames, true, servePut},
	"unlink_all":  {anyNames, true, serveUnlinkAll},
	"remove_tree": {1, true, serveRemoveTree},
}

var errReadOnly = refuse(syscall.EROFS, "the mount or agent is read-only")

// release discards new files, and writes back appended data.
func (c *conn) release() {
	c.buffer.release()
	c.handles.closeAll()
	c.s.users.leave(c)
}

// remover returns wire.Command.By.
func (c *conn) remover() *namespace.Process {
	if !c.s.client.KeepsTrash() {
		return nil
	}
	name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", c.caller.pid)) // it may be in another PID namespace
	return &namespace.Process{UID: c.caller.UID, PID: c.caller.pid, Program: strings.TrimSpace(string(name))}
}

// run serves requests until the connection ends.
func (c *conn) run() {
	defer close(c.idle)
	for {
		var lengths [lengthsBytes]byte
		if c.socket.SetDeadline(time.Time{}) != nil {
			return
		}
		if _, err := io.ReadFull(c.socket, lengths[:]); err != nil || c.exchange(lengths) != nil {
			return
		}
	}
}

// exchange reads the rest of a request, and responds. An error ends the connection.
func (c *conn) exchange(lengths [lengthsBytes]byte) error {
	ctx, cancel := context.WithCancel(c.s.ctx)
	defer cancel()
	defer time.AfterFunc(watchEvery, func() { c.watch(ctx, cancel) }).Stop()
	if err := c.user.requests.Acquire(ctx, 1); err != nil {
		return err
	}
	defer c.user.requests.Release(1)
	_ = c.socket.SetDeadline(time.Now().Add(ioTimeout)) // if the socket is closed, the read fails too
	q, err := readRequest(c.socket, lengths)
	if err != nil {
		_ = c.send(&response{failure: failureOf(err)})
		return err
	}
	r := &response{}
	if err := c.dispatch(ctx, q, r); err != nil {
		r = &response{failure: failureOf(err)}
	}
	if err = ctx.Err(); err == nil || r.fd != nil { // otherwise the outcome is unknown, as after a crash
		err = c.send(r)
	}
	if err != nil && r.undo != nil {
		r.undo()
	}
	return err
}

func (c *conn) dispatch(ctx context.Context, q *request, r *response) error {
	op, known := operations[q.Op]
	switch {
	case !known:
		return refuse(syscall.ENOSYS, "the local API has no operation %q; is the client a newer version?", q.Op)
	case max(len(q.names), len(q.Starts)) > maxItems:
		return refuse(syscall.E2BIG, "a request has up to %d paths or ranges: split it", maxItems)
	case op.names != anyNames && len(q.names) != op.names:
		return refuse(syscall.EINVAL, "%s takes %d names, not %d", q.Op, op.names, len(q.names))
	case op.changes && c.s.cfg.ReadOnly:
		return errReadOnly
	}
	for i, name := range q.names {
		if q.Op != "list" || i == 0 { // the other name of a listing is no path
			q.names[i] = clean(name)
		}
	}
	if err := c.s.ready(ctx); err != nil {
		return err
	}
	ctx, err := c.s.confine(ctx, q)
	if err != nil {
		return err
	}
	return op.serve(ctx, c, q, r)
}

// watch cancels a slow request when its caller has gone.
func (c *conn) watch(ctx context.Context, cancel func()) {
	defer cancel()
	raw, err := c.socket.SyscallConn()
	for gone := false; err == nil; {
		err = raw.Control(func(fd uintptr) {
			n, _ := unix.Poll([]unix.PollFd{{Fd: int32(fd)}}, 0) // it always reports POLLHUP
			gone = n > 0
		})
		if gone || !concurrent.Sleep(ctx, watchEvery) {
			return
		}
	}
}

func (c *conn) send(r *response) error {
	_ = c.socket.SetDeadline(time.Now().Add(ioTimeout))
	frame := encodeFrame(r, r.names)
	if r.fd != nil {
		defer unix.Close(*r.fd)
		n, _, err := c.socket.WriteMsgUnix(frame, unix.UnixRights(*r.fd), nil)
		if err != nil || n == len(frame) {
			return err
		}
		frame = frame[n:]
	}
	_, err := c.socket.Write(frame)
	return err
}

// clean returns the clean, absolute path that the metadata servers require.
func clean(p string) string {
	if !path.IsAbs(p) {
		p = "/" + p
	}
	return path.Clean(p)
}
