package wire

import (
	"net"
	"sync"

	"gopherwood/internal/platform/buffer"
	"gopherwood/internal/platform/sock"
)

// outbox sends frames in order. Frames that are queued during a write are batched into the next one.
type outbox struct {
	conn net.Conn

	mu     sync.Mutex
	cond   sync.Cond
	parts  net.Buffers // to be sent; small frames are appended to the last one
	onSent []func()    // called when parts have been sent
	bytes  int         // of data in parts
	idle   bool        // run is waiting for frames
	err    error       // set when the connection has ended
}

func newOutbox(c net.Conn) *outbox {
	o := &outbox{conn: c}
	o.cond.L = &o.mu
	return o
}

// add queues a frame. sent, if not nil, is called when data is no longer needed.
func (o *outbox) add(k Kind, number uint64, v any, sent func(), data ...[]byte) {
	n := totalLen(data)
	o.mu.Lock()
	if o.err != nil {
		o.mu.Unlock()
		if sent != nil {
			sent()
		}
		return
	}
	if len(o.parts) == 0 {
		o.parts = append(o.parts, make([]byte, 0, headBytes))
	}
	last := len(o.parts) - 1
	o.parts[last] = appendHead(o.parts[last], k, number, v, n)
	if n <= copyBytes {
		for _, part := range data {
			o.parts[last] = append(o.parts[last], part...)
		}
	} else {
		o.parts = append(append(o.parts, data...), make([]byte, 0, headBytes))
		o.bytes += n
	}
	if sent != nil {
		o.onSent = append(o.onSent, sent)
	}
	o.cond.Broadcast()
	o.mu.Unlock()
}

// addFor is add for a request of some kind, or its response. If that is a read and the connection is idle, it writes
// the frame itself, which saves waking a goroutine. Other frames gain more from being sent together.
func (o *outbox) addFor(request, k Kind, number uint64, v any, sent func(), data ...[]byte) {
	isRead := request == KindRead || request == KindReads || request == KindQuery || request == KindLookups
	if !isRead || !o.tryWrite(k, number, v, data) {
		o.add(k, number, v, sent, data...)
	} else if sent != nil {
		sent()
	}
}

// tryWrite writes a small frame to an idle connection, and queues what the socket does not take at once.
func (o *outbox) tryWrite(k Kind, number uint64, v any, data [][]byte) bool {
	n := totalLen(data)
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.idle || len(o.parts) > 0 || o.err != nil || n > SmallBytes {
		return false
	}
	pooled := buffer.Get(n + headBytes)
	frame := appendHead(pooled[:0], k, number, v, n)
	for _, part := range data {
		frame = append(frame, part...)
	}
	if rest := frame[sock.TryWrite(o.conn, frame):]; len(rest) > 0 {
		o.parts, o.onSent = append(o.parts, rest), append(o.onSent, func() { buffer.Put(pooled) })
		o.cond.Broadcast()
	} else {
		buffer.Put(pooled)
	}
	return true
}

func totalLen(parts [][]byte) (n int) {
	for _, part := range parts {
		n += len(part)
	}
	return n
}

// wait blocks while more than queueBytes of data are queued.
func (o *outbox) wait() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for o.bytes > queueBytes && o.err == nil {
		o.cond.Wait()
	}
}

// run sends until the connection ends.
func (o *outbox) run() {
	sent := 0
	for {
		o.mu.Lock()
		o.bytes -= sent
		if sent > 0 {
			o.cond.Broadcast()
		}
		for len(o.parts) == 0 && o.err == nil {
			o.idle = true
			o.cond.Wait()
		}
		o.idle = false
		parts, after := o.parts, o.onSent
		o.parts, o.onSent, sent = nil, nil, o.bytes
		err := o.err
		o.mu.Unlock()
		if err == nil {
			if _, failed := parts.WriteTo(o.conn); failed != nil {
				o.end(failed) // loop once more, to release what was queued meanwhile
			}
		}
		for _, f := range after {
			f()
		}
		if err != nil {
			return
		}
	}
}

// end closes the connection.
func (o *outbox) end(err error) {
	o.mu.Lock()
	first := o.err == nil
	if first {
		o.err = err
		o.cond.Broadcast()
	}
	o.mu.Unlock()
	if first {
		o.conn.Close() // which may take a while, with TLS
	}
}
