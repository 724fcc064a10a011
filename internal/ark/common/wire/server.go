package wire

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/platform/buffer"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/sock"
)

// Server serves connections. Its fields must not change while it is serving.
type Server struct {
	// Serve handles a request. It runs on the connection's goroutine, and so blocks the next request.
	Serve func(*Request)
	// Admit, if not nil, waits for memory for a request's data, and returns a function that releases it after the
	// response. The connection is not read meanwhile.
	Admit func(ctx context.Context, k Kind, data int) (func(), error)
	// Stream, if not nil, is called before the n bytes of a bulk request's data are read. It may set Request.Sink.
	Stream func(r *Request, n int)
	TLS    *certs.Source // nil: plaintext
	Logger *slog.Logger
	// MaxConns bounds the connections; further ones are closed when accepted. 0: no limit.
	MaxConns int

	mu     sync.Mutex
	closed bool
	fullAt time.Time // when reaching MaxConns was last logged
	conns  map[net.Conn]struct{}
	wg     sync.WaitGroup
	ctx    context.Context
	cancel context.CancelFunc
}

// Sink receives a request's data, and can use them while they arrive.
type Sink interface {
	// Room returns the memory for the data.
	Room() []byte
	// Arrived reports that n more bytes are there. It must not block.
	Arrived(n int)
}

// Request is a received request.
type Request struct {
	Kind Kind
	Data []byte // from package buffer; the handler owns it
	Sink Sink   // if not nil, it has the data instead
	Peer *Peer  // shared by the requests of a connection

	record []byte // valid during Stream and Serve
	number uint64
	out    *outbox
	done   func()
}

// Decode decodes the record. It may be called only during Stream and Serve.
func (r *Request) Decode(v any) error {
	if err := codec.Decode(r.record, v); err != nil {
		return Refused(Unknown, "the request can't be read: %v", err)
	}
	return nil
}

// Handle passes a request on to serve with its decoded record. It may be called only during Serve.
func Handle[Q any](r *Request, serve func(*Request, *Q) error) error {
	q := new(Q)
	if err := r.Decode(q); err != nil {
		return err
	}
	return serve(r, q)
}

// HandleExact is like Handle, but refuses unknown fields; see codec.Exact.
func HandleExact[Q any](r *Request, serve func(*Request, *Q) error) error {
	q := new(Q)
	if err := r.Decode(codec.Exact{V: q}); err != nil {
		return err
	}
	return serve(r, q)
}

// Reply responds with a record and data. sent, if not nil, is called when data is no longer needed.
func (r *Request) Reply(v any, data []byte, sent func()) { r.ReplyParts(v, sent, data) }

// ReplyParts is Reply with data in several buffers.
func (r *Request) ReplyParts(v any, sent func(), data ...[]byte) {
	if r.number > 0 {
		r.out.addFor(r.Kind, kindResponse, r.number, v, sent, data...)
	} else if sent != nil {
		sent()
	}
	r.done()
}

// Refuse responds with an error.
func (r *Request) Refuse(err error) {
	var known *Refusal
	if !errors.As(err, &known) {
		known = &Refusal{Code: Invalid, Text: err.Error()}
	}
	if r.number > 0 {
		r.out.add(kindRefusal, r.number, known, nil)
	}
	r.done()
}

// Listen serves connections until the listener is closed.
func (s *Server) Listen(l net.Listener) error {
	s.mu.Lock()
	if s.ctx == nil {
		s.ctx, s.cancel = context.WithCancel(context.Background())
		s.conns = make(map[net.Conn]struct{})
	}
	s.mu.Unlock()
	for {
		c, err := l.Accept()
		if err != nil {
			if errors.Is(err, net.ErrClosed) {
				return nil
			}
			s.Logger.Error("cannot accept connections", "err", err)
			if !concurrent.Sleep(s.ctx, dialPause) {
				return nil
			}
			continue
		}
		s.mu.Lock()
		if s.closed {
			s.mu.Unlock()
			c.Close()
			return nil
		}
		if s.MaxConns > 0 && len(s.conns) >= s.MaxConns {
			tell := time.Since(s.fullAt) > time.Minute
			if tell {
				s.fullAt = time.Now()
			}
			s.mu.Unlock()
			c.Close()
			if tell {
				s.Logger.Warn("refusing connections: the open file limit is reached; raise it (LimitNOFILE, ulimit -n)", "connections", s.MaxConns)
			}
			continue
		}
		s.conns[c] = struct{}{}
		s.wg.Go(func() { s.serve(c) })
		s.mu.Unlock()
	}
}

func (s *Server) serve(c net.Conn) {
	defer func() {
		s.mu.Lock()
		delete(s.conns, c)
		s.mu.Unlock()
		c.Close()
	}()
	err := s.handleConn(c)
	if errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, syscall.ETIMEDOUT) {
		s.Logger.Info("closed a connection that made no progress", "from", c.RemoteAddr(), "err", err)
	} else if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, net.ErrClosed) && s.ctx.Err() == nil {
		s.Logger.Debug("connection closed", "from", c.RemoteAddr(), "err", err)
	}
}

func (s *Server) handleConn(c net.Conn) error {
	if t, ok := c.(*net.TCPConn); ok {
		if err := sock.GiveUpAfter(t, stallTimeout); err != nil {
			return err
		}
	}
	if err := c.SetDeadline(time.Now().Add(handshakeTimeout)); err != nil {
		return err
	}
	peer := NewPeer(c.RemoteAddr().String(), nil)
	if s.TLS != nil {
		under := newRecords(c)
		secure := s.TLS.Server(under)
		if err := secure.Handshake(); err != nil {
			s.Logger.Warn("refused a connection: "+certs.Explain(err), "from", c.RemoteAddr(), "err", err)
			return nil
		}
		c, peer = secured{secure, under}, NewPeer(c.RemoteAddr().String(), secure.ConnectionState().PeerCertificates)
	} else {
		c = sock.Wrap(c)
	}
	in := newReader(c)
	hello, err := in.Peek(len(preamble))
	if err != nil {
		return err
	}
	if string(hello) != preamble {
		s.Logger.Warn("refused a connection: it uses a different protocol", "from", c.RemoteAddr(), "begins", fmt.Sprintf("%q", hello))
		return nil
	}
	_, _ = in.Discard(len(preamble)) // Peek has buffered them
	if err := c.SetDeadline(time.Time{}); err != nil {
		return err
	}
	out := newOutbox(c)
	s.wg.Go(out.run)
	err = s.readRequests(in, out, &peer)
	out.end(net.ErrClosed)
	return err
}

func (s *Server) readRequests(in *reader, out *outbox, peer *Peer) error {
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	free := make(chan struct{}, maxInFlight)
	for {
		out.wait()
		f, err := in.next()
		if err != nil {
			return err
		}
		if f.kind == kindPing {
			if _, err := in.Discard(f.data); err != nil {
				return err
			}
			var padding any
			if len(f.record) >= largePingBytes { // see Link.PingLarge
				padding = largePing[:]
			}
			out.add(kindResponse, f.number, padding, nil)
			continue
		}
		room := func() {}
		if s.Admit != nil && f.data > 0 {
			if room, err = s.Admit(ctx, f.kind, f.data); err != nil {
				return err
			}
		}
		r := &Request{Kind: f.kind, Peer: peer, record: f.record, number: f.number, out: out}
		if err := s.readData(in, r, f.data); err != nil {
			room()
			return err
		}
		free <- struct{}{}
		var once sync.Once
		r.done = func() {
			once.Do(func() {
				room()
				<-free
			})
		}
		s.Serve(r)
	}
}

func (s *Server) readData(in *reader, r *Request, n int) error {
	if s.Stream != nil && IsBulk(n) {
		s.Stream(r, n)
	}
	if r.Sink != nil {
		return in.data(r.out.conn, r.Sink.Room(), r.Sink.Arrived)
	}
	if n > 0 {
		r.Data = buffer.Get(n)
	}
	return in.data(r.out.conn, r.Data, func(int) {})
}

// Close closes all connections, and waits for their goroutines.
func (s *Server) Close() {
	s.mu.Lock()
	s.closed = true
	if s.cancel != nil {
		s.cancel()
	}
	for c := range s.conns {
		c.Close()
	}
	s.mu.Unlock()
	s.wg.Wait()
}

// Drop returns the request's data to the buffer pool.
func (r *Request) Drop() {
	buffer.Put(r.Data)
	r.Data = nil
}
