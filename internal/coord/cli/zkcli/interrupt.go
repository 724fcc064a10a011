package zkcli

import (
	"context"
	"os"
	"os/signal"
	"time"

	"golang.org/x/term"
)

// interruptAfter is how long a typed command runs before Ctrl-C can cancel it.
const interruptAfter = 500 * time.Millisecond

// interruptible runs do with a context that Ctrl-C cancels. A terminal in raw mode sends no signal, so it is given its
// normal state while a command takes long.
func interruptible(ctx context.Context, fd int, normal *term.State, do func(context.Context)) {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt)
	defer stop()
	restored := make(chan struct{})
	timer := time.AfterFunc(interruptAfter, func() {
		_ = term.Restore(fd, normal) // the command goes on in any case
		close(restored)
	})
	do(ctx)
	if !timer.Stop() {
		<-restored
		_, _ = term.MakeRaw(fd)
	}
}
