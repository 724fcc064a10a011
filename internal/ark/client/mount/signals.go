package mount

import (
	"context"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"
)

// Signals turns signals into the two stages of stopping a mount.
type Signals struct {
	// Stop ends at the first SIGINT, SIGTERM or SIGHUP: write back and unmount.
	Stop context.Context
	// GiveUp ends at a later SIGINT or SIGTERM: stop waiting for the write-back. A closing terminal can send several
	// SIGHUPs, so those do not count.
	GiveUp context.Context
	// Release restores the default handling. Call it once.
	Release func()
}

// WatchSignals handles signals until Release. The end of ctx counts as the first. It also keeps a closed standard
// output from killing the process, as Ctrl-C on a pipeline would.
func WatchSignals(ctx context.Context) *Signals {
	received := make(chan os.Signal, 4)
	signal.Notify(received, syscall.SIGINT, syscall.SIGTERM)
	if !signal.Ignored(syscall.SIGHUP) { // nohup
		signal.Notify(received, syscall.SIGHUP)
	}
	pipe := make(chan os.Signal, 1)
	signal.Notify(pipe, syscall.SIGPIPE)

	stopCtx, stop := context.WithCancel(ctx)
	giveUpCtx, giveUp := context.WithCancel(context.WithoutCancel(ctx))
	var watching sync.WaitGroup
	watching.Go(func() { escalate(received, stop, giveUp) })
	return &Signals{Stop: stopCtx, GiveUp: giveUpCtx, Release: func() {
		signal.Stop(received)
		signal.Stop(pipe)
		close(received)
		watching.Wait()
		stop()
		giveUp()
	}}
}

func escalate(received <-chan os.Signal, stop, giveUp func()) {
	var first time.Time
	for s := range received {
		if first.IsZero() {
			first = time.Now()
			stop()
		} else if s != syscall.SIGHUP && time.Since(first) > repeatWindow {
			giveUp()
		}
	}
}
