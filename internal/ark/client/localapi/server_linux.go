package localapi

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/filecache"
	"gopherwood/internal/ark/metadata/namespace"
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
