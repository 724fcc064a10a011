// Package bubble is what the whole-system simulators share: a testing/synctest bubble with virtual time, a network in
// memory, disk images, slow disks and links with a check of progress during them, a trace, the step loop (World)
// and the seed loop of their tests (Seeds).
package bubble

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"testing"
	"testing/cryptotest"
	"time"

	"gopherwood/internal/platform/test/virtualtime"
)

// Run calls simulate in a new bubble. It replaces crypto/rand's source, so t must not be parallel.
func Run(t *testing.T, seed uint64, simulate func()) {
	cryptotest.SetGlobalRandom(t, seed)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // faster, and fewer schedules per seed
	watchdog := time.AfterFunc(maxRealTime, func() {
		debug.SetTraceback("all")
		panic(fmt.Sprintf("seed %d is stuck; virtual time stands still while a goroutine waits for a mutex", seed))
	})
	defer watchdog.Stop()
	virtualtime.Test(t, func(*testing.T) {
		time.Sleep(time.Until(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC))) // restored identifiers depend on the date
		simulate()
	})
}
