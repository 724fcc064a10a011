package watchdog

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// processName is the watchdog's argv[0]. It does not contain the program's name, so that killing the caller by name spares it.
const processName = "gw-watchdog"

// instant is a time on a clock that all processes share, and that goes on while the machine sleeps.
type instant = time.Duration

func now() instant {
	var t unix.Timespec
	_ = unix.ClockGettime(sharedClock, &t) // it fails only for an unknown clock
	return instant(t.Nano())
}

// plan is the caller's first message. All messages are encoded by gob.
type plan struct {
	Args        []string
	Grace       time.Duration
	Descendants bool
	Foreground  bool
	Lease       instant // when the lease ends; 0: there is none
}

// order is any later message of the caller.
type order struct {
	Lease  instant        // if not 0, the lease's new end
	Signal syscall.Signal // if not 0, to be passed on
	Stop   bool
}

// report is a message of the watchdog: its whole state, sent whenever that changes.
type report struct {
	Failure  string // why the command could not be started
	NotFound bool
	Group    int // the command's process group
	Ended    bool
	Status   syscall.WaitStatus
	Expired  bool // the lease has ended
	Denied   bool // a process could not be signalled
	Survived bool // processes were left after SIGKILL
	Done     bool
}
