package migrate

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"gopherwood/client"
)

// counter writes one znode again and again, each time on condition of the version that it expects. So the next write
// notices one that was lost, or applied twice.
type counter struct {
	c       *client.Client
	path    string
	version int32 // after the last write that is known to be applied; run's

	mu      sync.Mutex
	last    time.Time // of the last acknowledgement
	writes  int       // since take
	longest pause     // since take
	err     error     // that has ended run
}

// pause is the time between two acknowledgements.
type pause struct {
	from   time.Time
	length time.Duration
}

func longer(a, b pause) pause {
	if b.length > a.length {
		return b
	}
	return a
}

// run writes until ctx ends or something is wrong.
func (w *counter) run(ctx context.Context) {
	for ; ctx.Err() == nil; time.Sleep(writeInterval) {
		if err := w.write(ctx); err != nil && ctx.Err() == nil {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.err = err
			return
		}
	}
}

func (w *counter) write(ctx context.Context) error {
	_, err := w.c.Set(ctx, w.path, make([]byte, 100), w.version)
	if interrupted(err) {
		return w.resolve(ctx)
	}
	if err != nil {
		return fmt.Errorf("write at version %d: %w", w.version, err)
	}
	w.version++
	w.mu.Lock()
	defer w.mu.Unlock()
	w.writes, w.longest, w.last = w.writes+1, longer(w.longest, pause{w.last, time.Since(w.last)}), time.Now()
	return nil
}

// resolve finds out whether a write without an answer was applied.
func (w *counter) resolve(ctx context.Context) error {
	stat, err := currentStat(ctx, w.c, w.path)
	if err != nil {
		return err
	}
	if stat.Version != w.version && stat.Version != w.version+1 {
		return fmt.Errorf("it has version %d after %d writes", stat.Version, w.version)
	}
	w.version = stat.Version
	return nil
}

// take returns the figures since the last call. A pause that still lasts counts with its length so far.
func (w *counter) take() (writes int, longest pause, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	writes, longest, err = w.writes, longer(w.longest, pause{w.last, time.Since(w.last)}), w.err
	if w.writes, w.longest = 0, (pause{}); writes == 0 && err == nil {
		err = errors.New("no write was acknowledged")
	}
	return writes, longest, err
}
