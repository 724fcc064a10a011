package storage

import (
	"math"
	"testing"
	"time"
)

func TestYieldRate(t *testing.T) {
	const limit, now = 100 << 20, 1_000_000
	// busy returns a disk with clients, whose copies run at a multiple of the limit.
	busy := func(speed float64) *yield {
		y := &yield{}
		y.noteClient(now)
		for range 50 {
			y.noteCopy(fullCopyBytes, time.Duration(fullCopyBytes/(speed*limit)*float64(time.Second)))
		}
		return y
	}
	for _, tt := range []struct {
		name       string
		y          *yield
		at, moves  int64
		move, heal float64 // fractions of the limit
	}{
		{"no client yet", &yield{}, 1, 1, 1, 1},
		{"the clients have left", busy(0.001), now + clientsIdleAfter + 1, 1, 1, 1},
		{"clients", busy(1), now + clientsIdleAfter - 1, 1, max(moveDuty, moveFloor), max(healDuty, healFloor)},
		{"two moves share the time", busy(2), now, 2, max(moveDuty, moveFloor), max(healDuty, healFloor)},
		{"fast copies", busy(2 / moveDuty), now, 1, 1, 1},
		{"slow copies", busy(0.001), now, 1, moveFloor, healFloor},
		{"many moves", busy(1), now, 1000, moveFloor, healFloor},
	} {
		for healing, want := range map[bool]float64{false: tt.move, true: tt.heal} {
			got := tt.y.rate(tt.at, share{limit, limit, tt.moves}, healing) / limit
			if !(math.Abs(got-want) <= want/100) {
				t.Errorf("%s, healing %t: %.4f of the limit, want %.4f", tt.name, healing, got, want)
			}
		}
	}

	y := &yield{}
	y.noteClient(now)
	move, heal := y.rate(now, share{limit, limit, 1}, false), y.rate(now, share{limit, limit, 1}, true)
	if !(move >= limit*moveFloor && move < heal && heal >= limit*healFloor && heal <= limit) {
		t.Errorf("before the first copy: %.0f for a move and %.0f for healing, with a limit of %d", move, heal, limit)
	}
	y.noteCopy(minMoveBytes, 0)
	if got := y.rate(now, share{limit, limit, 1}, false); !(got > 0 && got <= limit) {
		t.Errorf("after a copy that took no time: %v", got)
	}

	y = busy(0.001)
	for range 200 {
		y.noteCopy(fullCopyBytes, time.Microsecond)
	}
	if got := y.rate(now, share{limit, limit, 1}, false); got != limit {
		t.Errorf("%.0f long after copies have become fast, want %d", got, limit)
	}
}
