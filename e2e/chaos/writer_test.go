package chaos

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"sync"
	"time"

	"gopherwood/e2e/internal/raw"
	"gopherwood/zk"
)

// writer measures progress. Like ZooKeeper's Java client, it waits for a write as long as its pings are answered, and
// tries the next server after two thirds of its session timeout in silence.
type writer struct {
	name  string
	from  dialer
	addrs []string // in the order in which it tries them
	size  int

	mu   sync.Mutex
	acks []time.Time
}

func (w *writer) run(ctx context.Context) {
	var session raw.Session
	for i := 0; ctx.Err() == nil; i++ {
		time.Sleep(writerPause)
		tcp, err := w.from.Dial("tcp", w.addrs[i%len(w.addrs)], writerDialLimit)
		if err != nil {
			continue
		}
		session.TimeoutMs = int32(writerTimeout.Milliseconds())
		conn, err := raw.Open(tcp, session, writerDialLimit)
		if errors.Is(err, raw.ErrExpired) {
			session = raw.Session{}
		}
		if err != nil {
			continue
		}
		stop := context.AfterFunc(ctx, func() { conn.Close() })
		for xid := int32(1); w.write(conn, xid) == nil; xid++ {
			w.mu.Lock()
			w.acks = append(w.acks, time.Now())
			w.mu.Unlock()
			time.Sleep(writerPause)
		}
		stop()
		conn.Close()
		session = conn.Session
	}
}

func (w *writer) write(conn *raw.Conn, xid int32) error {
	data := make([]byte, w.size)
	rand.Read(data)
	err := conn.Send(raw.Set(nil, xid, "/", data, -1))
	for pinged := false; err == nil; {
		if err := errors.Join(conn.Net().SetDeadline(time.Now().Add(writerTimeout/3)), conn.Flush()); err != nil {
			return err
		}
		var reply raw.Reply
		switch reply, err = conn.Receive(); {
		case err == nil && reply.Xid == xid:
			return zk.Code(reply.Err).Err()
		case err == nil:
			pinged = false
		case errors.Is(err, os.ErrDeadlineExceeded) && !pinged:
			pinged, err = true, conn.Send(raw.Ping(nil))
		}
	}
	return err
}

// progress returns how many writes were acknowledged in a period, and the longest time without one.
func (w *writer) progress(from, to time.Time) (writes int, pause time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, at := range w.acks {
		if at.After(from) && at.Before(to) {
			writes, pause, from = writes+1, max(pause, at.Sub(from)), at
		}
	}
	return writes, max(pause, to.Sub(from))
}
