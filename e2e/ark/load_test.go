package ark

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/ark"
)

// load is programs that change files and read them. Each writer has a directory and names of its own; readers read
// everybody's. The last writer has only one small file, which it changes all the time while others read it: there is no
// better place to see a step back.
type load struct {
	seed    uint64
	began   time.Time
	clients []*ark.Client
	dirs    []*dir
	light   bool          // it leaves CPU time for others, and writes no large files; set before run
	version atomic.Uint64 // of the last write
	space   space
	tally   tally
	fault   func(string) // is told what must not be
	stop    atomic.Bool
	all     sync.WaitGroup
}

// dir is a writer's.
type dir struct {
	path  string
	names []*name
	open  atomic.Pointer[name] // what its writer changes just now
}

// newLoad makes the directories.
func newLoad(ctx context.Context, seed uint64, clients []*ark.Client, fault func(string)) (*load, error) {
	l := &load{seed: seed, began: time.Now(), clients: clients, fault: fault}
	return l, l.makeDirs(ctx)
}

func (l *load) makeDirs(ctx context.Context) error {
	for i := range writers + 1 {
		d := &dir{path: fmt.Sprintf("/load/%d", i)}
		each := namesEach
		if i == writers {
			each = 1
		}
		for k := range each {
			d.names = append(d.names, &name{path: fmt.Sprintf("%s/%d", d.path, k)})
		}
		l.dirs = append(l.dirs, d)
		if err := l.clients[0].MkdirAll(ctx, d.path, 0o755); err != nil {
			return err
		}
	}
	return nil
}

// run has everybody begin.
func (l *load) run(ctx context.Context) {
	writer := func(i int, size int) *writer {
		return &writer{load: l, ctx: ctx, c: l.clients[i%len(l.clients)], dir: l.dirs[i], rand: l.chance(i), buf: make([]byte, size)}
	}
	reader := func(i int, size int) *reader {
		return &reader{load: l, ctx: ctx, c: l.clients[(i+1)%len(l.clients)], rand: l.chance(-1 - i), buf: make([]byte, size)}
	}
	for i := range writers {
		l.again(writer(i, maxFile).step)
	}
	l.again(writer(writers, pieceBytes).change)
	for i := range readers {
		l.again(reader(i, maxFile).step)
	}
	for i := range watchers {
		l.again(reader(i, pieceBytes).watch)
	}
}

// again has something done until the end.
func (l *load) again(do func()) {
	l.all.Go(func() {
		for !l.stop.Load() {
			do()
		}
	})
}

// end has everybody finish what is under way.
func (l *load) end() {
	l.stop.Store(true)
	l.all.Wait()
}

func (l *load) chance(i int) *rand.Rand { return rand.New(rand.NewPCG(l.seed, uint64(i))) }
func (l *load) now() moment             { return time.Since(l.began) }

// timed does something that a client is asked for, and notes how long that took.
func (l *load) timed(k kind, what string, bytes int64, do func() error) (from, to moment, err error) {
	return l.measured(k, call{what: what, bytes: bytes, parts: 1}, func(*call) error { return do() })
}

// measured is timed for a call that knows more of itself, perhaps only in the end. An error is a fault: with one server
// away at a time nobody has to notice more than a pause.
func (l *load) measured(k kind, c call, do func(*call) error) (from, to moment, err error) {
	if l.light {
		time.Sleep(lightPause)
	}
	c.at = l.now()
	err = do(&c)
	to = l.now()
	c.took = to - c.at
	l.tally.note(k, c)
	if err != nil && !(k == reads && errors.Is(err, fs.ErrNotExist)) { // whether a reader has to find something, he judges himself
		l.fault(fmt.Sprintf("%s, %d bytes, from %s to %s: %v", c.what, c.bytes, clock(c.at), clock(to), err))
	}
	return c.at, to, err
}

// draw returns a number up to most, small ones as often as large ones.
func draw(r *rand.Rand, most int64) int64 {
	return min(most, int64(math.Exp(r.Float64()*math.Log(float64(most+1))))-int64(r.IntN(2)))
}
