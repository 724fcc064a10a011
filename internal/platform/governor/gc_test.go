package governor

import (
	"testing"
	"time"
)

func TestGCPercent(t *testing.T) {
	const mib = 1 << 20
	for _, tc := range []struct {
		live    uint64
		percent int
	}{
		{0, 800}, {1 * mib, 800}, {4 * mib, 400}, {16 * mib, 100}, {64 * mib, 25}, {160 * mib, 10}, {240 * mib, 10}, {4096 * mib, 10},
	} {
		if got := gcPercent(tc.live, MinHeadroom); got < tc.percent-1 || got > tc.percent {
			t.Errorf("gcPercent(%d MiB) = %d, want %d", tc.live/mib, got, tc.percent)
		}
	}
}

func TestBurstHeadroom(t *testing.T) {
	const mib = 1 << 20
	for in, want := range map[time.Duration]uint64{0: 64 * mib, 125 * time.Millisecond: 32 * mib, time.Second: 4 * mib} {
		if got := burstHeadroom(16*mib, in); got != want {
			t.Errorf("16 MiB in %v give a headroom of %d MiB, want %d", in, got/mib, want/mib)
		}
	}
}
