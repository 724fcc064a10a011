package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/zk"
)

// run is one run of a load.
type run struct {
	cfg     Config
	rec     *recorder
	workers []*worker // in a fan-out the last one sets
	dir     string    // parent of all that the run makes
	keys    int       // how many shared nodes there are
	data    []byte
	made    []int // nodes made by each worker's creates
}

// Run carries out a load and measures it. When ctx ends, the load stops and the result is of the time until then, with
// Interrupted set; nodes are removed all the same. It fails if the load cannot begin; operations that fail later are counted in Result.Errors.
func Run(ctx context.Context, cfg Config) (*Result, error) {
	r, err := newRun(cfg)
	if err != nil {
		return nil, err
	}
	res, err := r.do(ctx)
	if err != nil || res.Interrupted || len(cfg.FloorCommand) == 0 {
		return res, err
	}
	if floor, err := runFloor(ctx, cfg); err == nil {
		res.compareWith(floor)
	} else if ctx.Err() == nil {
		return nil, fmt.Errorf("bench: minimal server: %w", err)
	}
	return res, nil
}

// runFloor carries out a load on the minimal server.
func runFloor(ctx context.Context, cfg Config) (*Result, error) {
	server, err := startChild(cfg.FloorCommand)
	if err != nil {
		return nil, err
	}
	defer server.stop()
	cfg.Servers, cfg.Pids, cfg.FloorCommand = []string{server.addr}, []int{server.cmd.Process.Pid}, nil
	return Run(ctx, cfg)
}

func newRun(cfg Config) (*run, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	r := &run{cfg: cfg, rec: newRecorder(), keys: cfg.Keys, data: make([]byte, cfg.SizeBytes)}
	for i := range r.data {
		r.data[i] = byte('a' + i%26)
	}
	r.dir = zk.Join(cfg.Root, fmt.Sprintf("gopherwood-bench-%08x", rand.Uint32()))
	n := cfg.Connections
	if cfg.Op.fansOut() {
		n, r.keys = n+1, 1
	}
	for i := range n {
		r.workers = append(r.workers, newWorker(i, &cfg, r.rec))
	}
	r.made = make([]int, n)
	return r, nil
}

func (r *run) do(ctx context.Context) (*Result, error) {
	defer concurrent.Start(r.tellProgress)()
	defer r.disconnect()
	if r.cfg.Op == OpConnect {
		if err := r.workers[0].connect(ctx); err != nil { // or the first error would be all there is to see
			return nil, err
		}
		_ = r.workers[0].c.close()
		r.workers[0].c = nil
		return r.measure(ctx)
	}
	r.rec.enter("connect", 0)
	if err := r.each(func(w *worker) error { return w.connect(ctx) }); err != nil {
		return nil, err
	}
	r.rec.enter("prepare", 0)
	err := r.prepare(ctx)
	if err == nil { // each worker's server must have what was prepared through another
		err = r.each(func(w *worker) error { return w.c.callOn(r.dir, zk.OpSync, &wire.PathRequest{Path: r.dir}) })
	}
	var res *Result
	if err == nil {
		res, err = r.measure(ctx)
	}
	r.rec.enter("clean up", 0)
	left := r.cleanUp(context.WithoutCancel(ctx))
	if err != nil {
		return nil, err
	}
	if left != nil {
		res.Leftover = left.Error()
	}
	return res, nil
}

// each runs f for all workers, many at a time, and returns the first error.
func (r *run) each(f func(w *worker) error) error {
	const atOnce = 128
	var g errgroup.Group
	g.SetLimit(atOnce)
	for _, w := range r.workers {
		g.Go(func() error { return f(w) })
	}
	return g.Wait()
}

// prepare makes the nodes that the load needs.
func (r *run) prepare(ctx context.Context) error {
	if err := r.create(r.workers[0], r.dir); err != nil {
		return err
	}
	if r.cfg.Op == OpCreate {
		return r.each(func(w *worker) error { return r.create(w, r.own(w)) })
	}
	return r.forAll(ctx, createOf(r.key(), r.data))
}

// forAll deals the shared nodes to the workers' connections, as one request each.
func (r *run) forAll(ctx context.Context, request numbered) error {
	return r.each(func(w *worker) error { return w.through(ctx, counted{request, w.id, len(r.workers), r.keys}) })
}

// through runs a source to its end. If the connection is lost it begins again on another: making and removing can be done twice.
func (w *worker) through(ctx context.Context, requests counted) error {
	const attempts = 5
	var err error
	for range attempts {
		if w.c == nil {
			if err = w.connect(ctx); err != nil {
				return err
			}
		}
		if err = w.pump(ctx, new(requests), prepareDepth, newSteer()); err == nil {
			break
		}
		w.c.abort()
		w.c = nil
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return cmp.Or(w.rec.refusal(), err)
}

func (r *run) create(w *worker, path string) error {
	return w.c.callOn(path, zk.OpCreate, &wire.Op{Type: zk.OpCreate, Path: path, Data: r.data, ACL: zk.OpenACL()})
}

// key is the paths of the shared nodes, without their number; own is the parent of one worker's.
func (r *run) key() string          { return r.dir + "/k" }
func (r *run) own(w *worker) string { return fmt.Sprintf("%s/c%d", r.dir, w.id) }

// measure warms up, measures and stops the load.
func (r *run) measure(ctx context.Context) (*Result, error) {
	st := newSteer()
	loadCtx, abort := context.WithCancel(context.WithoutCancel(ctx))
	defer abort()
	failed := make(chan error, 1)
	var loading sync.WaitGroup
	loading.Go(func() {
		if err := r.load(loadCtx, st); err != nil {
			failed <- err
		}
	})
	defer func() {
		st.stop.Store(true)
		t := time.AfterFunc(answerTimeout, abort)
		loading.Wait()
		t.Stop()
	}()
	wait := func(d time.Duration) (whole bool, err error) {
		select {
		case <-time.After(d):
			return true, nil
		case <-ctx.Done():
			return false, nil
		case err := <-failed:
			return false, err
		}
	}
	r.rec.enter("warm up", r.cfg.Warmup)
	whole, err := wait(r.cfg.Warmup)
	if err != nil || !whole {
		return nil, cmp.Or(err, ctx.Err())
	}
	stopMeter, err := startMeter(r.cfg.Pids)
	if err != nil {
		return nil, err
	}
	r.rec.enter("measure", r.cfg.Duration)
	whole, err = wait(r.cfg.Duration)
	res := r.rec.result(r.cfg)
	stopMeter(res)
	res.Interrupted = !whole
	return res, err
}

// load runs until st says stop.
func (r *run) load(ctx context.Context, st *steer) error {
	if r.cfg.Op.fansOut() {
		return r.fanOut(ctx, st)
	}
	var wg sync.WaitGroup
	for _, w := range r.workers {
		wg.Go(func() {
			if r.cfg.Op == OpConnect {
				w.sessions(ctx, st)
				return
			}
			src := r.source(w)
			w.persist(ctx, src, st)
			if s, ok := src.(*counted); ok {
				r.made[w.id] = s.n
			}
		})
	}
	wg.Wait()
	return nil
}

func (r *run) source(w *worker) source {
	s := &random{keys: r.cfg.Keys, rng: rand.NewPCG(uint64(w.id), rand.Uint64())}
	s.get, s.set = getOf(r.key()), setOf(r.key(), r.data)
	switch r.cfg.Op {
	case OpCreate:
		return &counted{numbered: createOf(r.own(w)+"/n", r.data), step: 1, to: -1}
	case OpSet:
		s.writes = 1 << 32
	case OpMixed:
		s.writes = uint64((1 - r.cfg.ReadRatio) * (1 << 32))
		s.setSlot = slotWrite
	}
	return s
}

// cleanUp removes all that the run has made.
func (r *run) cleanUp(ctx context.Context) error {
	var err error
	if r.cfg.Op == OpCreate {
		err = r.each(func(w *worker) error {
			err := w.through(ctx, counted{numbered: deleteOf(r.own(w) + "/n"), step: 1, to: r.made[w.id]})
			if err == nil {
				err = r.remove(w, r.own(w))
			}
			return err
		})
	} else {
		err = r.forAll(ctx, deleteOf(r.key()))
	}
	if err == nil {
		err = r.remove(r.workers[0], r.dir)
	}
	if err != nil {
		err = fmt.Errorf("below %s: %w", r.dir, err)
	}
	return err
}

func (r *run) remove(w *worker, path string) error {
	if err := w.c.call(zk.OpDelete, &wire.Op{Type: zk.OpDelete, Path: path, Version: -1}); !errors.Is(err, zk.ErrNoNode) {
		return err
	}
	return nil
}

// disconnect ends all sessions.
func (r *run) disconnect() {
	_ = r.each(func(w *worker) error {
		if w.c != nil {
			_ = w.c.close()
		}
		return nil
	})
}

// tellProgress tells Config.Progress once a second, until ctx ends.
func (r *run) tellProgress(ctx context.Context) {
	for r.cfg.Progress != nil && concurrent.Sleep(ctx, time.Second) {
		r.cfg.Progress(r.rec.progress())
	}
}
