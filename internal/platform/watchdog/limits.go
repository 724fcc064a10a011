package watchdog

import "time"

const (
	// stopPoll is the pause between two looks at processes that are being stopped.
	stopPoll = 10 * time.Millisecond
	// leasePoll is the longest pause between two looks at the lease: timers stand still while the machine sleeps.
	leasePoll = 100 * time.Millisecond
	// renewalsPerGrace is how often the caller passes on its lease, per grace period.
	renewalsPerGrace = 16
	// killPatience is how long SIGKILL is repeated before the remaining processes are reported as survivors.
	killPatience = 2 * time.Second
)
