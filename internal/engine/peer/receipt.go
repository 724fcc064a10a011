package peer

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/platform/concurrent"
)

// TCP's acknowledgments may come from a proxy, and after an outage TCP retransmits only when its backoff ends. So the
// receiving process returns receipts: how many bytes it has read. When they stop, the sender asks the peer on a new
// connection. An answer shows that the old connection is at fault, and it is replaced at once. A peer or link that is
// only slow delivers the receipt before that answer, which needs two round trips.

var (
	errStalled = errors.New("peer: the connection has stopped delivering, although the server answers on a new one; " +
		"if this repeats, check the MTU, proxies and firewalls between the servers")
	errSilent = errors.New("peer: the server has stopped answering")
)

const receiptBytes = 8

// receiptWriter reads a connection, and writes its receipts.
type receiptWriter struct {
	conn    net.Conn
	timer   *time.Timer
	armed   atomic.Bool // timer is running
	waiting atomic.Bool // Read is waiting for bytes
	bytes   atomic.Uint64
}

// withReceipts returns a reader of conn. stop closes conn.
func withReceipts(conn net.Conn) (r io.Reader, stop func()) {
	w := &receiptWriter{conn: conn, timer: time.NewTimer(receiptEvery)}
	w.timer.Stop()
	end := concurrent.Start(w.run)
	return w, func() {
		conn.Close()
		end()
	}
}

func (w *receiptWriter) Read(b []byte) (int, error) {
	w.waiting.Store(true)
	n, err := w.conn.Read(b)
	w.waiting.Store(false)
	w.bytes.Add(uint64(n))
	w.arm()
	return n, err
}

func (w *receiptWriter) arm() {
	if !w.armed.Load() && !w.armed.Swap(true) {
		w.timer.Reset(concurrent.UntilTick(receiptEvery))
	}
}

func (w *receiptWriter) run(ctx context.Context) {
	receipt := make([]byte, receiptBytes)
	for {
		select {
		case <-w.timer.C:
		case <-ctx.Done():
			return
		}
		if w.armed.Store(false); !w.waiting.Load() {
			w.arm() // a handler that pushes back is not the connection's fault
		}
		binary.LittleEndian.PutUint64(receipt, w.bytes.Load())
		if _, err := w.conn.Write(receipt); err != nil {
			return // the reader finds out too
		}
	}
}

// receipts is the sending side's account of one connection. Its mutex is taken last.
type receipts struct {
	overdue *time.Timer // runs while received < queued

	mu               sync.Mutex
	queued, received uint64
	since            time.Time // when the wait for the next receipt began
	patience         time.Duration
	interrupt        context.CancelFunc // ends the latest inquiry
}

func newReceipts() *receipts {
	r := &receipts{overdue: time.NewTimer(receiptPatience), patience: receiptPatience, interrupt: func() {}}
	r.overdue.Stop()
	return r
}

// expect adds bytes that are about to be written.
func (r *receipts) expect(bytes int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.queued == r.received {
		r.since = time.Now()
		r.overdue.Reset(r.patience)
	}
	r.queued += uint64(bytes)
}

// read takes receipts until the connection ends.
func (r *receipts) read(conn io.Reader) error {
	receipt := make([]byte, receiptBytes)
	for {
		if _, err := io.ReadFull(conn, receipt); err != nil {
			return err
		}
		if err := r.take(binary.LittleEndian.Uint64(receipt)); err != nil {
			return err
		}
	}
}

func (r *receipts) take(received uint64) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if received < r.received || received > r.queued {
		return fmt.Errorf("%w: a receipt for %d bytes of %d", ErrMalformed, received, r.queued)
	}
	r.interrupt()
	switch step, waited := received-r.received, time.Since(r.since); {
	case step >= bulkBytes && r.queued-received >= step:
		r.patience = stalledTimeout // on a saturated link a new connection would repeat a long message
	case received == r.queued:
		r.patience = min(max(receiptPatience, 2*waited), stalledTimeout) // round trips may be long
	case waited > receiptPatience:
		r.patience = receiptEvery + 2*receiptGrace // it may be from before an outage; otherwise the next one is on its way
	default:
		r.patience = receiptPatience
	}
	if r.received, r.since = received, time.Now(); received < r.queued {
		r.overdue.Reset(r.patience)
	} else {
		r.overdue.Stop()
	}
	return nil
}

// supervise returns why the connection must be replaced, or nil when ctx ends. ask reports whether the peer answers on
// a new connection, for which it has until timeout.
func (r *receipts) supervise(ctx context.Context, timeout time.Duration, ask func(context.Context) bool) error {
	for {
		select {
		case <-r.overdue.C:
		case <-ctx.Done():
			return nil
		}
		if err := r.inquire(ctx, timeout, ask); err != nil {
			return err
		}
	}
}

func (r *receipts) inquire(ctx context.Context, timeout time.Duration, ask func(context.Context) bool) error {
	silence, interrupt := context.WithCancel(ctx)
	defer interrupt()
	r.mu.Lock()
	overdue := r.received < r.queued && time.Since(r.since) >= r.patience
	r.interrupt = interrupt
	r.mu.Unlock()
	if !overdue {
		return nil
	}
	asking, cancel := context.WithTimeout(silence, timeout)
	defer cancel()
	verdict := errStalled
	for !ask(asking) {
		if !concurrent.Sleep(asking, backoffMax) {
			verdict = errSilent
			break
		}
	}
	if !concurrent.Sleep(silence, receiptGrace) {
		return nil
	}
	return verdict
}
