// Package dnsd answers DNS for the services of a directory: A, AAAA, SRV and PTR, SOA and NS for its zones, and nothing for anybody
// else's. It needs no quorum, except for names of roles, which fail once this server's data may be stale.
//
//	billing.gopherwood             addresses of all instances that are up       v2.billing, primary.pg1: those with a tag
//	_billing._tcp.gopherwood       their ports                                  _admin._tcp.billing: of a port with a name
//	any.billing.gopherwood         one of them                                  0a010203.addr: 10.1.2.3, as SRV names it
//
// The rules behind each answer are those that resolvers, balancers and people rely on; dnsd_test.go has one test for each.
package dnsd

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/time/rate"

	"gopherwood/internal/coord/discovery/catalog"
	"gopherwood/internal/coord/discovery/hosts"
)

// Names are the services that there are (discovery.Directory).
type Names interface {
	Loaded() bool
	Known(name string) bool
	Service(name string) *catalog.Service
	At(addr string) []string
	Next() (index uint64, news <-chan struct{})
}

// Config is what a Server has to know.
type Config struct {
	Names Names
	Zones []string     // "gopherwood", and others that mean the same; the first is in PTR answers
	TTL   uint32       // seconds, also of a "no"
	Self  []netip.Addr // of this server
	Hosts *hosts.Cache // resolves instances' host names
	Stale func() bool  // whether this server has been cut off from the quorum for too long
	Log   *slog.Logger // nil: slog.Default()

	MaxConns int // over TCP; 0: 1000
}

// Counts is what a Server has done.
type Counts struct {
	Queries, Refused, Unknown, Failed, Cut atomic.Int64
}

// Server is one.
type Server struct {
	cfg    Config
	log    *slog.Logger
	Counts Counts

	cutWarning rate.Sometimes // that an answer over TCP was too long
	udp, tcp   *dns.Server
	wg         sync.WaitGroup
}

// New checks the zones.
func New(cfg Config) (*Server, error) {
	s := &Server{cfg: cfg, log: cmp.Or(cfg.Log, slog.Default()), cutWarning: rate.Sometimes{Interval: warnEvery}}
	if len(cfg.Zones) == 0 {
		return nil, errors.New("no DNS zone is configured")
	}
	s.cfg.Zones = nil
	for _, z := range cfg.Zones {
		z = dns.CanonicalName(z)
		if _, ok := dns.IsDomainName(z); !ok || z == "." || strings.ContainsAny(z, " /:") {
			return nil, fmt.Errorf("%q is not a valid DNS zone; use a name such as gopherwood or services.example.org", strings.TrimSuffix(z, "."))
		}
		s.cfg.Zones = append(s.cfg.Zones, z)
	}
	return s, nil
}

// Listen takes a port, UDP and TCP, and answers until Close.
func (s *Server) Listen(addr string) error {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	pc, err := net.ListenPacket("udp", l.Addr().String()) // the same, if any would do
	if err != nil {
		return errors.Join(err, l.Close())
	}
	handler := dns.HandlerFunc(s.serve)
	limited := &bounded{Listener: l, room: make(chan struct{}, cmp.Or(s.cfg.MaxConns, maxConns)), log: s.log}
	limited.warning.Interval = warnEvery
	s.tcp = &dns.Server{Listener: limited, Handler: handler, IdleTimeout: func() time.Duration { return connIdle }}
	s.udp = &dns.Server{PacketConn: pc, Handler: handler, UDPSize: maxUDPBytes}
	for _, srv := range []*dns.Server{s.tcp, s.udp} {
		ready := make(chan struct{})
		srv.NotifyStartedFunc = func() { close(ready) }
		s.wg.Go(func() {
			if err := srv.ActivateAndServe(); err != nil {
				s.log.Error("the DNS server failed", "error", err)
			}
		})
		<-ready
	}
	return nil
}

// Addr is where it listens.
func (s *Server) Addr() net.Addr { return s.tcp.Listener.Addr() }

// Close ends it.
func (s *Server) Close() {
	for _, srv := range []*dns.Server{s.tcp, s.udp} {
		if srv != nil {
			_ = srv.Shutdown() // it was started
		}
	}
	s.wg.Wait()
}

func (s *Server) serve(w dns.ResponseWriter, q *dns.Msg) {
	_, udp := w.RemoteAddr().(*net.UDPAddr)
	m := s.answer(q, !udp)
	c := &s.Counts
	c.Queries.Add(1)
	switch m.Rcode {
	case dns.RcodeSuccess:
	case dns.RcodeNameError:
		c.Unknown.Add(1)
	case dns.RcodeRefused:
		c.Refused.Add(1)
	default:
		c.Failed.Add(1)
	}
	if m.Truncated {
		c.Cut.Add(1)
	}
	_ = w.WriteMsg(m) // whoever asked asks again
}

// bounded is a listener with so many connections at a time. Who comes when there is no room is hung up on.
type bounded struct {
	net.Listener
	room    chan struct{}
	log     *slog.Logger
	warning rate.Sometimes
}

// Accept implements net.Listener.
func (b *bounded) Accept() (net.Conn, error) {
	for {
		nc, err := b.Listener.Accept()
		if err != nil {
			return nil, err
		}
		select {
		case b.room <- struct{}{}:
			return &counted{Conn: nc, leave: sync.OnceFunc(func() { <-b.room })}, nil
		default:
			_ = nc.Close() // nothing was said
			b.warning.Do(func() {
				b.log.Warn("too many DNS connections over TCP; refusing new ones", "limit", cap(b.room))
			})
		}
	}
}

type counted struct {
	net.Conn
	leave func()
}

// Write implements net.Conn.
func (c *counted) Write(b []byte) (int, error) {
	if err := c.SetWriteDeadline(time.Now().Add(connWrite)); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

// Close implements net.Conn.
func (c *counted) Close() error {
	c.leave()
	return c.Conn.Close()
}
