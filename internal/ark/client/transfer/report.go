package transfer

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"sync/atomic"

	"gopherwood/ark"
	"gopherwood/internal/platform/errclass"
)

// report collects the failures of a copy, and stops it when the cluster is unavailable.
type report struct {
	options  Options
	probe    func(context.Context) error // makes a request to the metadata servers
	stop     context.CancelFunc
	progress *Progress

	lostGroup atomic.Bool  // see loseGroup
	running   atomic.Int32 // files in progress

	mu       sync.Mutex // guards what follows, and the callbacks in options
	outcome  IncompleteError
	timeouts int // since data were last copied
	busiest  int // the most files in progress at one of those
}

// fail records the failure of a file, unless err is nil or the copy has been stopped.
func (r *report) fail(ctx context.Context, name string, err error) {
	if err == nil || ctx.Err() != nil {
		return
	}
	unreachable := timedOut(err) && r.probe(ctx) != nil && ctx.Err() == nil
	err = withPath(name, err)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.options.Failed != nil {
		r.options.Failed(err)
	}
	if r.outcome.Failures++; r.outcome.Cause == nil {
		r.outcome.Cause = err
	}
	if !timedOut(err) {
		return
	}
	r.timeouts++
	r.busiest = max(r.busiest, int(r.running.Load()))
	if unreachable || r.timeouts >= max(maxTimeouts, 2*r.busiest) {
		r.outcome.Stopped, r.outcome.Cause = true, err
		r.stop()
	}
}

func (r *report) warn(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.options.Warn != nil {
		r.options.Warn(err)
	}
}

func (r *report) plan(action, name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.options.Planned(action, name)
}

func (r *report) dataCopied() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.timeouts, r.busiest = 0, 0
}

// result is the error of the whole copy, once all workers have ended.
func (r *report) result(ctx context.Context) error {
	switch {
	case ctx.Err() != nil && !r.outcome.Stopped:
		return context.Cause(ctx)
	case r.outcome.Failures > 0:
		return &r.outcome
	}
	return nil
}

func timedOut(err error) bool {
	return errors.Is(err, ark.ErrUnknown) || errors.Is(err, context.DeadlineExceeded)
}

// withPath adds the source file's name to an error, unless it has it already.
func withPath(name string, err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); errors.Is(err, errclass.Invalid) || ok && e.Path == name {
		return err
	}
	return fmt.Errorf("%s: %w", name, err)
}
