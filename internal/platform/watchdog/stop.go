package watchdog

import (
	"syscall"
	"time"
)

// finish waits until gone reports that the processes have ended, and kills them from killAt on. It returns false if some
// survive that: they belong to another user, or hang in the kernel.
func (t *tree) finish(killAt instant, gone func() bool) bool {
	giveUpAt := max(killAt, now()) + killPatience
	for ; !gone(); time.Sleep(stopPoll) {
		at := now()
		if at >= killAt {
			t.signal(syscall.SIGKILL)
		}
		if at >= giveUpAt {
			return gone()
		}
	}
	return true
}

// isEmpty reports whether no process is left to signal.
func (t *tree) isEmpty() bool {
	found, _ := t.signal(0)
	return !found
}
