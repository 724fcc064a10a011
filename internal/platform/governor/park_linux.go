package governor

import (
	"context"
	"os"
	"os/signal"

	"golang.org/x/sys/unix"
)

// park waits until the process has used procsParkCPU more user CPU time, or ctx ends. The kernel counts that, so an idle
// process is not woken.
func park(ctx context.Context) {
	used := make(chan os.Signal, 1)
	signal.Notify(used, unix.SIGVTALRM)
	defer signal.Stop(used)
	if _, err := unix.Setitimer(unix.ItimerVirtual, unix.MakeItimerval(0, procsParkCPU)); err != nil {
		return
	}
	select {
	case <-used:
	case <-ctx.Done():
	}
}
