package localapi

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/filecache"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/concurrent"
)

// Config describes a server.
type Config struct {
	Socket     string
	Servers    []string // are shown to callers
	AllowOther bool     // serves every user, not only this process's and root
	ReadOnly   bool
	Memory     int64 // of the process; write-back and read-ahead get shares
	// AwaitConnection, if not nil, returns when the client has connected.
	AwaitConnection func(context.Context) error
	Logger          *slog.Logger

	// Root, if not nil, returns the directory that callers are confined to, once the client has connected. They still
	// use Ark's paths.
	Root func() namespace.Inode
}

// Server serves the local API of a client.
type Server struct {
	cfg      Config
	client   *client.Client
	cache    *filecache.Cache // for writes; not a mount's, which would take them for changes that its kernel has seen
	listener *net.UnixListener
	ctx      context.Context // ends the requests
	cancel   context.CancelFunc
	users    users

	closing  sync.Once
	closeErr error
	stopped  chan struct{} // is closed when Close has dealt with the open files
}

// Listen starts a server.
func Listen(c *client.Client, cfg Config) (*Server, error) {
	mode := fs.FileMode(0o600)
	if cfg.AllowOther {
		mode = 0o666
	}
	l, err := listen(cfg.Socket, mode)
	if err != nil {
		return nil, fmt.Errorf("cannot listen on %q: %v", cfg.Socket, err)
	}
	budgets := filecache.Config{Dirty: cfg.Memory / dirtyShare, Ahead: cfg.Memory / aheadShare, Logger: cfg.Logger}
	s := &Server{cfg: cfg, client: c, listener: l, cache: filecache.New(c, budgets)}
	s.stopped = make(chan struct{})
	s.ctx, s.cancel = context.WithCancel(c.Context())
	go s.accept()
	return s, nil
}

func (s *Server) accept() {
	for {
		socket, err := s.listener.AcceptUnix()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			s.cfg.Logger.Error("the local API cannot accept connections", "err", err)
			time.Sleep(acceptPause)
		default:
			go s.serve(socket)
		}
	}
}

func (s *Server) serve(socket *net.UnixConn) {
	defer socket.Close()
	c, err := s.admit(socket)
	if err != nil {
		_, _ = socket.Write(encodeFrame(failureOf(err), nil)) // it fits into the socket's buffer
		return
	}
	hello := greeting{
		version, s.client.Identity().FileSystem, s.cfg.Servers, s.cfg.ReadOnly, revision, c.handles.key,
		s.cfg.Root != nil,
	}
	_, _ = socket.Write(encodeFrame(hello, nil)) // if it fails, the first read does too
	s.serveAdmitted(c)
}

// serveAdmitted serves requests, and then releases the connection.
func (s *Server) serveAdmitted(c *conn) {
	c.run()
	if s.users.isStopped() {
		<-s.stopped
	} else {
		for _, path := range c.unfinished() {
			s.cfg.Logger.Warn("discarded a new file, because its program has ended without closing it",
				"path", path, "pid", c.caller.pid)
		}
	}
	_ = c.socket.Close() // before release, which may wait for the servers
	c.release()
}

// admit identifies the caller of a connection.
func (s *Server) admit(socket *net.UnixConn) (*conn, error) {
	who, err := callerOf(socket)
	if err != nil {
		return nil, refuse(syscall.EACCES, "the local API cannot identify the caller, which needs Linux 4.13: %v", err)
	}
	if !s.cfg.AllowOther && who.UID != 0 && int(who.UID) != os.Geteuid() {
		return nil, refuse(syscall.EACCES, "the local API serves only user %d: start it with --allow-other", os.Geteuid())
	}
	who.Client = s.client
	c := &conn{s: s, socket: socket, caller: who}
	return c, s.users.join(c)
}

// ready waits until the cluster can be used.
func (s *Server) ready(ctx context.Context) error {
	if s.cfg.AwaitConnection != nil {
		if err := s.cfg.AwaitConnection(ctx); err != nil {
			return err
		}
	}
	err := s.client.AwaitUsable(ctx)
	if errors.Is(err, client.ErrUpgradeNeeded) {
		return refuse(syscall.ENOTSUP, "the local API needs all servers of the cluster to be upgraded; gopherwood ark status lists those that remain")
	}
	return err
}

// confine returns the context in which a request finds nothing outside Config.Root. The metadata servers check that
// while they resolve a path, so no rename can come in between. Changes then name the inodes that were found.
func (s *Server) confine(ctx context.Context, q *request) (context.Context, error) {
	if s.cfg.Root == nil {
		return ctx, nil
	}
	root := s.cfg.Root()
	if root == namespace.Root {
		return ctx, nil
	}
	switch err := s.client.Require(ctx, topology.LevelLeases); {
	case errors.Is(err, client.ErrUpgradeNeeded):
		return nil, refuse(syscall.ENOTSUP, "the local API of a subdirectory needs all servers of the cluster to be "+
			"upgraded; until then, use gopherwood ark agent")
	case err != nil:
		return nil, err
	case q.Op == "remove_tree": // its command would resolve the path again
		return nil, errRemoveSingly
	}
	return client.Within(ctx, root), nil
}

// farewell is the last frame on a connection whose handles other connections have used.
type farewell struct {
	failure
	Appended map[uint64]int64 `json:"appended,omitempty"` // by handle: the bytes that it has accepted, all durable
}

// Close removes the socket, answers the requests that it has received, and writes back. It fails if data that programs
// have written are lost, as those of an unfinished new file are. The end of giveUp stops the wait for the servers.
//
// Open files are released when the servers respond, or when the client is closed. Later calls return the same result.
func (s *Server) Close(giveUp context.Context) error {
	s.closing.Do(func() { s.closeErr = s.close(giveUp) })
	return s.closeErr
}

func (s *Server) close(giveUp context.Context) error {
	defer close(s.stopped)
	_ = s.listener.Close() // it fails only if it is closed
	conns := s.users.stop()
	drain(giveUp, conns)
	s.cancel()

	slow := time.AfterFunc(drainTimeout, func() {
		s.cfg.Logger.Warn("the local API is still writing data back; another SIGINT or SIGTERM discards it")
	})
	err := s.cache.Close(giveUp)
	slow.Stop()
	if err != nil && giveUp.Err() != nil {
		err = fmt.Errorf("interrupted while writing back; recent writes through the local API may be lost: %v", err)
	} else if err != nil {
		err = fmt.Errorf("some data written through the local API could not be written back and are lost: %v", err)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(giveUp), farewellTimeout)
	defer cancel()
	var unfinished []string
	for _, c := range conns {
		unfinished = append(unfinished, c.unfinished()...)
		c.sayFarewell(ctx)
		_ = c.socket.Close() // serve may have closed it
	}
	if len(unfinished) > 0 {
		slices.Sort(unfinished)
		err = errors.Join(err, fmt.Errorf("discarded new files that programs were still writing (%d, such as %q); "+
			"they get an error, and previous versions stay", len(unfinished), unfinished[0]))
	}
	return err
}

// drain waits for the requests that have been sent. A caller fails to send another, and so knows that it had no effect.
func drain(giveUp context.Context, conns []*conn) {
	ctx, cancel := context.WithTimeout(giveUp, drainTimeout)
	defer cancel()
	for _, c := range conns {
		_ = c.socket.CloseRead() // it may be closed
	}
	for _, c := range conns {
		_ = concurrent.Await(ctx, c.idle) // the requests that remain are canceled
	}
}

// unfinished returns the paths of the new files that have data, but no name yet.
func (c *conn) unfinished() (paths []string) {
	for _, w := range c.handles.writers() {
		if w.entry != nil && w.offset.Load() > 0 {
			paths = append(paths, w.entry.Path)
		}
	}
	return paths
}

// sayFarewell tells the caller where its appenders can resume. Older callers would take that for a response.
func (c *conn) sayFarewell(ctx context.Context) {
	if !c.handles.shared.Load() {
		return
	}
	last := farewell{failure{syscall.ESHUTDOWN, "the mount or agent has stopped"}, make(map[uint64]int64)}
	for number, w := range c.handles.writers() {
		if w.entry == nil && w.commit(ctx, c) == nil {
			last.Appended[number] = w.offset.Load()
		}
	}
	_ = c.socket.SetDeadline(time.Now().Add(farewellTimeout))
	_, _ = c.socket.Write(encodeFrame(last, nil)) // without it, the caller assumes the worst
}
