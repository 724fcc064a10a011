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

	"gopherwood/internal/platform/concurrent"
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
	// TrustedNetwork allows members on other machines without Config.TLS. Whoever reaches their ports in Config.Peers
	// can then read and change the state.
	TrustedNetwork bool
	// Admin guards the routes of package admin.
	Admin admin.Options
	// Lead, if not nil, is called for each term in which this member leads. It must return when the term's context ends.
	Lead func(s *Service, term *replica.Term)
}

// Service is a running member. It is safe for concurrent use.
type Service struct {
	r       *replica.Replica
	m       *machine
	options Options
	server  *http.Server
	tasks   sync.WaitGroup
	current atomic.Bool  // it has caught up since its start
	pending atomic.Int64 // bytes of requests
}

// Start starts a member, and returns before there is a leader. It sets cfg.AsyncApply, and raises cfg.Version to the
// highest Command.Since.
func Start[S, E any](cfg replica.Config, d *Definition[S, E], o Options) (*Service, error) {
	peerAddress := cmp.Or(cfg.Listen, cfg.Peers[cfg.ServerID])
	if cfg.TLS == nil && cfg.Dial == nil && !o.TrustedNetwork && peerAddress != "" && isExposed(peerAddress) {
		return nil, fmt.Errorf("service: %s is not loopback; set Config.TLS, or Options.TrustedNetwork", peerAddress)
	}
	listener, err := o.listen(cfg.Peers[cfg.ServerID])
	if err != nil {
		return nil, fmt.Errorf("service: %w", err)
	}
	if o.Authenticate == nil {
		o.Authenticate = admitOwner
	}
	log := cmp.Or(cfg.Logger, slog.Default())
	o.Admin.Logger = cmp.Or(o.Admin.Logger, log)
	s := &Service{m: newMachine(&d.definition, cfg.Version), options: o}
	cfg.AsyncApply, cfg.Version = true, s.m.supported
	if s.r, err = replica.Start(cfg, s.m); err != nil {
		if listener != nil {
			listener.Close()
		}
		return nil, err
	}
	s.server = &http.Server{
		Handler: s.Handler(), ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelWarn),
		ReadHeaderTimeout: requestTimeout, IdleTimeout: idleTimeout, ConnContext: rememberOwner,
	}
	if listener != nil {
		s.tasks.Go(func() { _ = s.server.Serve(listener) }) // until Close
	}
	s.tasks.Go(s.announce)
	s.tasks.Go(s.lead)
	return s, nil
}

// listen returns the listener, if there is to be one, and completes Advertise.
func (o *Options) listen(peerAddress string) (net.Listener, error) {
	if o.Advertise != "" && !isAddress(o.Advertise) {
		return nil, fmt.Errorf("Options.Advertise must have the form host:port, unlike %q", o.Advertise)
	}
	if o.Listen == "" {
		return nil, nil
	}
	if o.Authenticate == nil && isExposed(o.Listen) {
		return nil, fmt.Errorf("%s is open to other machines; set Options.Authenticate, or listen on localhost", o.Listen)
	}
	l, err := net.Listen("tcp", o.Listen)
	if err != nil {
		return nil, err
	}
	o.Advertise = cmp.Or(o.Advertise, advertised(o.Listen, peerAddress, l.Addr().(*net.TCPAddr)))
	if o.TLS != nil {
		return tls.NewListener(l, o.TLS), nil
	}
	return l, nil
}

// isExposed reports whether other machines may reach a listener. It is false for a malformed address, which has none.
func isExposed(address string) bool {
	resolved, err := net.ResolveTCPAddr("tcp", address)
	_, malformed := errors.AsType[*net.AddrError](err)
	return !malformed && (err != nil || !resolved.IP.IsLoopback())
}

// advertised returns the default of Options.Advertise, or "" if no host is known.
func advertised(listen, peerAddress string, bound *net.TCPAddr) string {
	if bound.IP.IsUnspecified() {
		listen = peerAddress
	}
	if host, _, _ := net.SplitHostPort(listen); host != "" {
		return net.JoinHostPort(host, fmt.Sprint(bound.Port))
	}
	return ""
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
// without that version can't run as a member. It may wait for a member that is down, until ctx ends.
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
	_ = s.server.Shutdown(ctx) // the clients of the remaining connections retry elsewhere
	return err
}

// Close stops the member at once.
func (s *Service) Close() error {
	err := errors.Join(s.server.Close(), s.r.Close())
	s.tasks.Wait()
	return err
}

func (s *Service) call(ctx context.Context, r request) (answer reply, err error) {
	name := r.op.name
	if r.op = s.m.operations[name]; r.op == nil {
		return reply{}, invalid("the service has no operation %q", name)
	}
	if r.argument, err = r.op.canonical(r.argument, r.isJSON); err != nil {
		return reply{}, err
	}
	if err = cmp.Or(s.r.Err(), ctx.Err()); err != nil {
		err = unavailable(err)
	} else {
		answer, err = r.op.serve(s, ctx, r)
	}
	if errors.Is(err, replica.ErrClosed) {
		err = mark(err, ErrClosed)
	}
	return answer, err
}

func (s *Service) serveCommand(ctx context.Context, r request) (reply, error) {
	result, err := s.r.Do(ctx, r.entry())
	if errors.Is(err, replica.ErrBusy) {
		return reply{}, unavailable(err)
	} else if err != nil {
		return reply{}, fmt.Errorf("%w: %w", ErrOutcomeUnknown, err)
	}
	s.current.Store(true)
	if err, refused := result.(error); refused {
		return reply{}, err
	}
	return result.(reply), nil
}

func (s *Service) serveQuery(ctx context.Context, r request) (reply, error) {
	reached := func() bool { return s.m.Last.Compare(r.after) >= 0 }
	if !r.own || !s.current.Load() || !s.await(ctx, &s.m.applied, ownReadWait, reached) {
		if err := s.sync(ctx); err != nil {
			return reply{}, err
		}
	}
	return s.m.read(func() reply {
		answer := r.op.run(s.m, r.caller, r.argument)
		answer.cursor = s.m.Feed.after(len(s.m.Feed.Events))
		return answer
	})
}

func (s *Service) sync(ctx context.Context) error {
	if err := s.r.Sync(ctx); err != nil {
		return unavailable(err)
	}
	s.current.Store(true)
	return nil
}

// await reports whether a condition on the state holds, or does so after one of the changes within a time.
func (s *Service) await(ctx context.Context, change *concurrent.Event, limit time.Duration, holds func() bool) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		s.m.mu.RLock()
		held, next := !s.m.broken && holds(), change.After()
		s.m.mu.RUnlock()
		if held || concurrent.Await(ctx, next) != nil {
			return held
		}
	}
}
