package localapi

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"syscall"
	"time"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/filecache"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/unixmode"
)

// Config describes a server.
type Config struct {
	Socket     string
	Servers    []string // are shown to callers
	AllowOther bool     // serves every user, not only this process's and root
	ReadOnly   bool
	Owner      *unixmode.Owner // owns root's files; may be nil
	Memory     int64           // of the process; write-back gets a share
	// AwaitConnection, if not nil, returns when the client has connected.
	AwaitConnection func(context.Context) error
	Logger          *slog.Logger
}

// Server serves the local API of a client.
type Server struct {
	cfg      Config
	client   *client.Client
	cache    *filecache.Cache // for writes; not a mount's, which would take them for changes that its kernel has seen
	listener *net.UnixListener
	ctx      context.Context // ends the connections
	cancel   context.CancelFunc
	users    users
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
	s := &Server{cfg: cfg, client: c, listener: l, cache: filecache.New(c, filecache.Config{Dirty: cfg.Memory / dirtyShare, Logger: cfg.Logger})}
	s.ctx, s.cancel = context.WithCancel(c.Context())
	go s.accept()
	return s, nil
}

// Close removes the socket, and ends all connections. It does not wait for the servers: open files are released when they
// respond, or when the client is closed.
func (s *Server) Close() {
	_ = s.listener.Close() // it fails only if it is closed
	s.cancel()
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
	defer c.release()
	defer socket.Close() // before release, which may wait for the servers
	defer context.AfterFunc(s.ctx, func() { socket.Close() })()
	hello := greeting{version, s.client.Identity().FileSystem, s.cfg.Servers, s.cfg.ReadOnly}
	if _, err := socket.Write(encodeFrame(hello, nil)); err == nil {
		c.run()
	}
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
	who.owner = s.cfg.Owner
	u, err := s.users.join(who.UID)
	if err != nil {
		return nil, err
	}
	return newConn(s, socket, who, u), nil
}

// ready waits until the cluster can be used.
func (s *Server) ready(ctx context.Context) error {
	if s.cfg.AwaitConnection != nil {
		if err := s.cfg.AwaitConnection(ctx); err != nil {
			return err
		}
	}
	err := s.client.Require(ctx, topology.LevelBatched)
	if errors.Is(err, client.ErrUpgradeNeeded) {
		return refuse(syscall.ENOTSUP, "the local API needs all servers of the cluster to be upgraded; gopherwood ark status lists those that remain")
	}
	return err
}
