package journal

import (
	"errors"
	"testing"
	"time"

	"gopherwood/history/change"
)

const yearMs = 365 * 24 * 3600_000

// writeSlowly makes a write every 10 s, with a clock that has an error. It returns the true time of the first.
func (f *fixture) writeSlowly(n int, errorMs int64) (firstMs int64) {
	firstMs = f.nowMs + 10_000
	f.nowMs += errorMs
	for range n {
		f.nowMs += 9_999
		f.write(1)
	}
	f.nowMs -= errorMs
	return firstMs
}

// newSteppedFixture's monotonic clock advances only by pass.
func newSteppedFixture(t *testing.T) (f *fixture, pass func(time.Duration)) {
	var uptime time.Duration
	f = newFixture(t, 1, Options{MaxAge: 8 * time.Hour, Uptime: func() time.Duration { return uptime }})
	f.Append(Batch{})
	return f, func(d time.Duration) {
		uptime, f.nowMs = uptime+d, f.nowMs+d.Milliseconds()
		f.Step()
	}
}

func TestResolveAndPurgeAcrossAWrongClock(t *testing.T) {
	for _, errorMs := range []int64{yearMs, -yearMs} {
		f, _ := newSteppedFixture(t)
		beforeMs, duringMs, afterMs := f.writeSlowly(3, 0), f.writeSlowly(3, errorMs), f.writeSlowly(3, 0)
		for range 2 {
			for timeMs, want := range map[int64]int64{beforeMs: 1, afterMs: 7, afterMs + 15_000: 8, f.nowMs: 9} {
				if got, err := f.ResolveAt(timeMs, f.nowMs); got != want || err != nil {
					t.Errorf("error %d: got zxid %d, %v; want %d", errorMs, got, err, want)
				}
			}
			_, err := f.ResolveAt(duringMs, f.nowMs)
			if e, ok := errors.AsType[*change.ClockError](err); !ok || e.After != 3 || e.Through != 6 {
				t.Errorf("error %d: got %v, want a refusal that names 3 and 6", errorMs, err)
			}
			f.must(f.Close())
			f.open()
		}
		if err := f.PurgeAt(duringMs, f.nowMs); !errors.As(err, new(*change.ClockError)) {
			t.Errorf("error %d: purge: %v", errorMs, err)
		}
		f.wantHeld("0-9")
		f.must(f.PurgeAt(beforeMs+1, f.nowMs))
		f.wantHeld("1-9")
		f.must(f.PurgeAt(afterMs+1, f.nowMs))
		f.wantHeld("7-9")
	}
}

func TestJumpAheadDoesNotExpireHistory(t *testing.T) {
	f, pass := newSteppedFixture(t)
	f.write(3)
	f.must(f.Sync())
	f.nowMs += yearMs
	pass(time.Minute)
	f.must(f.Close())
	f.open() // as a server that boots with that clock
	pass(time.Minute)
	f.wantHeld("0-3")
	if pass(time.Hour); f.onDisk("value-1.") {
		t.Error("a clock that stays ahead is never believed")
	}
}

func TestFutureStampsExpire(t *testing.T) {
	for _, isIdle := range []bool{false, true} {
		f, pass := newSteppedFixture(t)
		f.writeSlowly(3, yearMs)
		f.must(f.Sync())
		if !isIdle {
			f.write(1)
			f.must(f.Sync())
		}
		pass(7 * time.Hour)
		if !f.onDisk("value-1.") {
			t.Errorf("idle %v: expired early", isIdle)
		}
		if pass(2 * time.Hour); f.onDisk("value-1.") {
			t.Errorf("idle %v: not expired", isIdle)
		}
	}
}
