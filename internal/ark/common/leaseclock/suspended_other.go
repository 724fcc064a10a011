//go:build !linux

package leaseclock

import "time"

func hostSuspended() (time.Duration, bool) { return 0, false }
