package service

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"gopherwood/replica"
	"gopherwood/replica/admin"
)

// Options says how a member serves clients. The zero value serves none.
type Options struct {
	// Listen is the address for clients, and for the routes of package admin. Without Authenticate it must be a
	// loopback address.
	Listen string
	// Advertise is the host and port at which clients reach this member. They learn those of all members from any one.
	// Default: Listen, with this member's host in Config.Peers if it names none.
	Advertise string
	// Authenticate returns the name of a request's caller, or why it is refused; see Tokens. The operation is
	// req.PathValue("operation"). Default: only root and this process's user are admitted, on this machine.
	Authenticate func(req *http.Request) (caller string, err error)
	// TLS, if not nil, protects the connections to Listen.
	TLS *tls.Config
	// Admin guards the routes of package admin.
	Admin admin.Options
	// Lead, if not nil, is called for each term in which this member leads. It must return when the term's context ends.
	Lead func(s *Service, term *replica.Term)
}

// Service is a running member. It is safe for concurrent use.
type Service struct {
	r        *replica.Replica
	m        *machine
	options  Options
	listener net.Listener // nil without Options.Listen
	server   *http.Server
	tasks    sync.WaitGroup
	current  atomic.Bool  // it has caught up since its start
	pending  atomic.Int64 // bytes of requests
}

// Start starts a member, and returns before there is a leader. It sets cfg.AsyncApply, and raises cfg.Version to the
// highest Command.Since.
func Start[S, E any](cfg replica.Config, d *Definition[S, E], o Options) (_ *Service, err error) {
	s := &Service{m: newMachine(&d.definition, cfg.Version), options: o}
	if s.listener, err = s.options.listen(cfg.Peers[cfg.ServerID]); err != nil {
		return nil, fmt.Errorf("service: %w", err)
	}
	cfg.AsyncApply, cfg.Version = true, s.m.supported
	if s.r, err = replica.Start(cfg, s.m); err != nil {
		if s.listener != nil {
			s.listener.Close()
		}
		return nil, err
	}
	log := cmp.Or(cfg.Logger, slog.Default())
	s.options.Admin.Logger = cmp.Or(o.Admin.Logger, log)
	s.server = &http.Server{
		Handler: s.Handler(), ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelWarn),
		ReadHeaderTimeout: requestTimeout, IdleTimeout: idleTimeout,
	}
	if s.listener != nil {
		s.tasks.Go(func() { _ = s.server.Serve(s.listener) }) // until Close
	}
	s.tasks.Go(s.announce)
	s.tasks.Go(s.lead)
	return s, nil
}

// listen returns the listener, if there is to be one, and completes Advertise.
func (o *Options) listen(peerAddress string) (net.Listener, error) {
	if _, _, err := net.SplitHostPort(o.Advertise); o.Advertise != "" && err != nil {
		return nil, fmt.Errorf("invalid Options.Advertise: %w", err)
	}
	if o.Listen == "" {
		return nil, nil
	}
	l, err := net.Listen("tcp", o.Listen)
	if err != nil {
		return nil, err
	}
	bound := l.Addr().(*net.TCPAddr)
	if o.Authenticate == nil && !bound.IP.IsLoopback() {
		l.Close()
		return nil, fmt.Errorf("%s is open to other machines; set Options.Authenticate, or listen on localhost", o.Listen)
	}
	host, _, _ := net.SplitHostPort(o.Listen)
	if bound.IP.IsUnspecified() {
		host, _, _ = net.SplitHostPort(peerAddress)
	}
	if host != "" {
		o.Advertise = cmp.Or(o.Advertise, net.JoinHostPort(host, fmt.Sprint(bound.Port)))
	}
	if o.TLS != nil {
		l = tls.NewListener(l, o.TLS)
	}
	return l, nil
}

func (s *Service) announce() {
	own := announcement{s.r.ServerID(), s.options.Advertise}
	for err := error(ErrOutcomeUnknown); errors.Is(err, ErrOutcomeUnknown); {
		_, _, err = invoke[struct{}](context.Background(), s, request{op: opAnnounce}, own)
	}
}

func (s *Service) lead() {
	for term := range s.r.Terms() {
		var jobs sync.WaitGroup
		if s.options.Lead != nil {
			jobs.Go(func() { s.options.Lead(s, term) })
		}
		s.expireLeases(term)
		jobs.Wait()
	}
}

// Replica returns the member, for its status, backups and membership. Do not use its Terms, Do or Propose.
func (s *Service) Replica() *replica.Replica { return s.r }

// Status is that of the Replica.
func (s *Service) Status() replica.Status { return s.r.Status() }

// Upgrade enables the highest version that all members support, and returns the enabled one. From then on, a release
// without that version can't run as a member.
func (s *Service) Upgrade(ctx context.Context) (uint64, error) {
	version, err := s.r.SupportedVersion(ctx)
	if err == nil {
		version, _, err = invoke[uint64](ctx, s, request{op: opEnable}, version)
	}
	return version, err
}

// Run waits until ctx ends or the process gets SIGINT or SIGTERM. Then it hands over leadership, answers the accepted
// commands, and closes the Service. If the member stops by itself, Run returns why.
func (s *Service) Run(ctx context.Context) error {
	defer s.Close()
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	select {
	case <-s.r.Done():
		return s.r.Err()
	case <-ctx.Done():
	}
	stop() // a second signal ends the process
	ctx, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
	defer cancel()
	err := s.r.Shutdown(ctx)
	s.server.SetKeepAlivesEnabled(false)
	ctx, cancel = context.WithTimeout(ctx, time.Second)
	defer cancel()
	_ = s.server.Shutdown(ctx) // the clients of the remaining connections retry elsewhere
	return err
}

// Close stops the member at once.
func (s *Service) Close() error {
	err := errors.Join(s.server.Close(), s.r.Close())
	s.tasks.Wait()
	return err
}

func (s *Service) call(ctx context.Context, r request) (_ reply, err error) {
	own := s.m.operations[r.op.name]
	if own == nil {
		return reply{}, invalid("the service has no operation %q", r.op.name)
	}
	if r.argument, err = own.canonical(r.argument, false); err != nil {
		return reply{}, err
	}
	r.op = own
	answer, err := own.serve(s, ctx, r)
	if err != nil && s.r.Err() != nil {
		err = fmt.Errorf("%w%.0w", err, ErrClosed)
	}
	return answer, err
}

func (s *Service) serveCommand(ctx context.Context, r request) (reply, error) {
	if err := s.r.Err(); err != nil {
		return reply{}, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	result, err := s.r.Do(ctx, r.entry())
	switch {
	case errors.Is(err, replica.ErrTooLarge):
		return reply{}, errTooLarge
	case errors.Is(err, replica.ErrBusy):
		return reply{}, fmt.Errorf("%w: %w", ErrUnavailable, err)
	case err != nil:
		return reply{}, fmt.Errorf("%w: %w", ErrOutcomeUnknown, err)
	}
	s.current.Store(true)
	if err, refused := result.(error); refused {
		return reply{}, err
	}
	return result.(reply), nil
}

func (s *Service) serveQuery(ctx context.Context, r request) (reply, error) {
	if !r.own || !s.current.Load() || !s.awaitPosition(ctx, r.after) {
		if err := s.sync(ctx); err != nil {
			return reply{}, err
		}
	}
	s.m.mu.RLock()
	defer s.m.mu.RUnlock()
	if s.m.broken {
		return reply{}, ErrUnavailable
	}
	answer := r.op.run(s.m, r.caller, r.argument)
	answer.position, answer.cursor = s.m.Last, s.m.Feed.end()
	return answer, nil
}

func (s *Service) sync(ctx context.Context) error {
	if err := s.r.Sync(ctx); err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	s.current.Store(true)
	return nil
}

// awaitPosition reports whether this member has applied a command, or soon does.
func (s *Service) awaitPosition(ctx context.Context, id ID) bool {
	for timeout := time.After(ownReadWait); ; {
		s.m.mu.RLock()
		reached, applied := s.m.Last.Compare(id) >= 0, s.m.applied
		s.m.mu.RUnlock()
		if reached || !s.await(ctx, applied, timeout) {
			return reached
		}
	}
}

// await reports whether a channel is closed before the timeout, and before ctx or this member ends.
func (s *Service) await(ctx context.Context, changed <-chan struct{}, timeout <-chan time.Time) bool {
	select {
	case <-changed:
		return true
	case <-timeout:
	case <-ctx.Done():
	case <-s.r.Done():
	}
	return false
}
