package wire

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/platform/sock"
)

// monitor samples the progress of a link's requests, pings the server while they wait, and interrupts the link when the
// server is silent. It runs on a timer, and only while there are requests.
type monitor struct {
	link      *Link
	reads     atomic.Uint64 // that returned bytes, on all connections
	lanesDone atomic.Bool   // a lane has completed a request since the last sample
	lastAlive Progress      // the last sign of life that a sample found

	mu        sync.Mutex
	transfers map[*transfer]struct{}
	epoch     context.Context // of new transfers; the next interrupt ends it
	endEpoch  context.CancelCauseFunc
	running   bool
	seenReads uint64
	silence   time.Duration // counted in samples, so that a pause of this process is not blamed on the server
	pinging   bool
	pingedAt  time.Time
	movedAt   time.Time // when a sample last found that data had moved
}

// transfer is a request in flight.
type transfer struct {
	epoch  context.Context // ends when the link is interrupted
	idle   *IdleContext    // may be nil
	start  time.Time
	bulk   bool // it needs a lane
	upload bool // it sends data

	lane     atomic.Pointer[lane] // nil while it waits for one
	shared   atomic.Pointer[shared]
	answered atomic.Bool   // on a lane: the answer has begun to arrive
	sentAt   atomic.Uint64 // the lane's count of bytes at which the server has all data; 0: unknown

	// Guarded by monitor.mu.
	sampled bool
	traffic uint64 // of its connection at the last sample
}

// begin starts to monitor a request that sends and receives so many bytes of data. The caller must call end.
func (m *monitor) begin(ctx context.Context, sends, receives int) *transfer {
	t := &transfer{idle: idleOf(ctx), start: time.Now(), bulk: IsBulk(max(sends, receives)), upload: sends > 0}
	m.mu.Lock()
	defer m.mu.Unlock()
	t.epoch = m.epoch
	m.transfers[t] = struct{}{}
	if !m.running {
		m.running, m.silence = true, 0
		time.AfterFunc(sampleEvery, m.tick)
	}
	return t
}

func (m *monitor) end(t *transfer) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.transfers, t)
}

func (m *monitor) oldest() (age time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for t := range m.transfers {
		age = max(age, time.Since(t.start))
	}
	return min(age, time.Since(m.movedAt))
}

// interrupt ends the epoch of all current transfers.
func (m *monitor) interrupt(cause error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.endEpoch(cause)
	m.epoch, m.endEpoch = context.WithCancelCause(context.Background())
	m.silence = 0
}

func (m *monitor) tick() {
	grace := m.link.dialer.congestion.grace()
	m.mu.Lock()
	if m.running = len(m.transfers) > 0; m.running {
		m.sampleLocked(grace)
		m.pingLocked()
		time.AfterFunc(sampleEvery, m.tick)
	}
	silent := m.running && m.silence >= silenceLimit+grace
	m.mu.Unlock()
	if silent {
		m.link.interrupt(ErrSilent)
	}
}

func (m *monitor) sampleLocked(grace time.Duration) {
	reads := m.reads.Load()
	alive, dataMoved, onLanes := reads != m.seenReads, false, inactive
	m.seenReads = reads
	if m.lanesDone.Swap(false) {
		onLanes = moving
	}
	for t := range m.transfers {
		a := inactive
		if t.moved() {
			a, dataMoved, m.movedAt = moving, true, time.Now()
		} else if alive && (t.upload || t.answered.Load()) {
			a = waiting
		}
		if t.idle.report(a, grace); t.hasArrived() {
			t.idle.reportSent()
		}
		if t.lane.Load() != nil {
			onLanes = max(onLanes, a)
		}
	}
	for t := range m.transfers {
		if t.bulk && t.lane.Load() == nil {
			t.idle.report(onLanes, grace)
		}
	}
	if dataMoved && m.pinging {
		m.link.dialer.congestion.observe(time.Since(m.pingedAt))
	}
	m.silence += sampleEvery
	if alive || dataMoved {
		m.silence = 0
		m.lastAlive.Mark()
	}
}

// pingLocked sends a ping if a request has been waiting and no ping is in flight.
func (m *monitor) pingLocked() {
	if m.pinging || time.Since(m.pingedAt) < pingEvery {
		return
	}
	for t := range m.transfers {
		if time.Since(t.start) < pingEvery {
			continue
		}
		m.pinging, m.pingedAt = true, time.Now()
		go func() {
			_ = m.link.Ping(context.Background()) // a transfer itself, so silence ends it
			m.mu.Lock()
			defer m.mu.Unlock()
			m.pinging = false
		}()
		return
	}
}

// moved reports whether bytes of the transfer, or bytes queued before them, have moved since the last sample.
func (t *transfer) moved() bool {
	var traffic uint64
	if c := t.lane.Load(); c != nil {
		sent, received := c.traffic()
		if traffic = received; t.upload {
			traffic += sent
		}
	} else if s := t.shared.Load(); s != nil && !s.overtaken(t.start) {
		traffic = s.traffic.Load()
	} else {
		return false
	}
	moved := t.sampled && traffic != t.traffic
	t.sampled, t.traffic = true, traffic
	return moved
}

// hasArrived reports, once, that the server's kernel has acknowledged the data of an upload.
func (t *transfer) hasArrived() bool {
	at := t.sentAt.Load()
	if at == 0 {
		return false
	}
	sent, _, _ := sock.Traffic(t.lane.Load().conn.raw)
	return sent >= at && t.sentAt.Swap(0) != 0
}

// await receives from a channel, unless ctx ends or the link is interrupted.
func (t *transfer) await(ctx context.Context, c <-chan struct{}) error {
	select {
	case <-c:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-t.epoch.Done():
		return context.Cause(t.epoch)
	}
}

// explain replaces the error of an interrupted transfer with the reason for the interrupt.
func (t *transfer) explain(err error) error {
	if isResponse(err) || t.epoch.Err() == nil {
		return err
	}
	return context.Cause(t.epoch)
}

// meter calls a function after each read that returns bytes.
type meter struct {
	io.Reader
	count func()
}

func (m meter) Read(b []byte) (int, error) {
	n, err := m.Reader.Read(b)
	if n > 0 {
		m.count()
	}
	return n, err
}
