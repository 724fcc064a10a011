package leaseclock

import (
	"time"

	"golang.org/x/sys/unix"
)

// hostSuspended reads the boot clock first, so that a delay between the two calls can only lower the result.
func hostSuspended() (time.Duration, bool) {
	var boot, awake unix.Timespec
	if unix.ClockGettime(unix.CLOCK_BOOTTIME, &boot) != nil || unix.ClockGettime(unix.CLOCK_MONOTONIC, &awake) != nil {
		return 0, false
	}
	return time.Duration(boot.Nano() - awake.Nano()), true
}
