package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/zk"
)

// A round of OpWatch: the last worker sets the node; every other worker gets the event, reads the node with a new watch, and reports. When
// all have, the next round begins. With OpNotify the watches are persistent, and a worker reports the event itself.
type round struct {
	sentAt  atomic.Int64 // ns since epoch
	waiting atomic.Int64 // watchers that have not reported
	all     chan struct{}
}

func (o *round) report() {
	if o.waiting.Add(-1) == 0 {
		o.all <- struct{}{}
	}
}

func (r *run) fanOut(ctx context.Context, st *steer) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watchers, setter := r.workers[:len(r.workers)-1], r.workers[len(r.workers)-1]
	path := firstOf(r.key())
	o := &round{all: make(chan struct{}, 1)}
	o.waiting.Store(int64(len(watchers)))
	watch := (*worker).watchOnce
	if r.cfg.Op == OpNotify {
		watch = (*worker).watchAlways
	}
	var wg sync.WaitGroup
	for _, w := range watchers {
		wg.Go(func() {
			unbind := context.AfterFunc(ctx, func() { w.c.abort() })
			defer unbind()
			if err := watch(w, path, o, st); err != nil {
				cancel(err)
			}
		})
	}
	err := setter.rounds(ctx, path, r.data, o, int64(len(watchers)), st)
	st.stop.Store(true)
	for _, w := range watchers {
		_ = w.c.nc.SetReadDeadline(time.Unix(1, 0)) // wakes it
	}
	wg.Wait()
	if cause := context.Cause(ctx); cause != nil && (err == nil || errors.Is(err, context.Canceled)) {
		err = cause
	}
	return err
}

// rounds sets and waits for the watchers, again and again.
func (w *worker) rounds(ctx context.Context, path string, data []byte, o *round, watchers int64, st *steer) error {
	set := &wire.Op{Type: zk.OpSetData, Path: path, Data: data, Version: -1}
	for {
		select {
		case <-o.all:
		case <-ctx.Done():
			return ctx.Err()
		}
		if st.stop.Load() {
			return nil
		}
		o.waiting.Store(watchers)
		at := st.now()
		o.sentAt.Store(at)
		if err := w.c.call(zk.OpSetData, set); err != nil {
			return fmt.Errorf("bench: set: %w", err)
		}
		w.rec.add(sample{slot: slotWrite, ns: st.now() - at})
	}
}

// watchOnce reads the node with a watch, and again at every event.
func (w *worker) watchOnce(path string, o *round, st *steer) error {
	get := wire.AppendRequest(nil, 0, zk.OpGetData, &wire.ReadRequest{Path: path, Watch: true})
	return w.watch(get, func() { w.c.frame(get) }, o, st)
}

// watchAlways adds a persistent watch, and sends only pings from then on.
func (w *worker) watchAlways(path string, o *round, st *steer) error {
	add := wire.AppendRequest(nil, 0, zk.OpAddWatch, &wire.AddWatchRequest{Path: path, Mode: zk.AddWatchPersistent})
	ping := wire.AppendRequest(nil, zk.XidPing, zk.OpPing, nil)
	pinged := o.sentAt.Load()
	return w.watch(add, func() {
		if now := o.sentAt.Load(); now-pinged > int64(pingInterval) { // events do not keep a session alive
			w.c.out, pinged = append(w.c.out, ping...), now
		}
		o.report()
	}, o, st)
}

// watch sends the request that sets the watch. It measures every event and calls fired, and reports every reply.
func (w *worker) watch(request []byte, fired func(), o *round, st *steer) error {
	// No deadline of its own: the round's set has one, and the end of the run sets another from outside.
	w.c.deadline = time.Time{}
	if err := w.c.nc.SetReadDeadline(time.Time{}); err != nil {
		return err
	}
	w.c.events = func() {
		w.rec.add(sample{slot: slotMain, ns: st.now() - o.sentAt.Load()})
		fired()
	}
	defer func() { w.c.events = nil }()
	w.c.frame(request)
	for {
		if err := w.c.flush(w.c.end()); err != nil {
			return err
		}
		if err := w.c.read(); err != nil {
			if st.stop.Load() && errors.Is(err, os.ErrDeadlineExceeded) {
				return nil
			}
			return err
		}
		for {
			code, ok, err := w.c.reply()
			if err != nil {
				return err
			}
			if !ok {
				break
			}
			if code != zk.OK {
				return fmt.Errorf("bench: set a watch: %w", code)
			}
			o.report()
		}
	}
}

// sessions opens and closes sessions until the run stops.
func (w *worker) sessions(ctx context.Context, st *steer) {
	for !st.stop.Load() && ctx.Err() == nil {
		at := st.now()
		code := zk.OK
		c, err := dial(ctx, w.servers[0], minBufferBytes)
		if err == nil {
			err = c.close()
		}
		if err != nil {
			code = zk.ErrConnectionLoss
		}
		w.rec.add(sample{code: code, ns: st.now() - at})
		if err != nil {
			concurrent.Sleep(ctx, reconnectPause)
		}
	}
}
