package admission

import "testing"

func TestTokens(t *testing.T) {
	b := NewTokenBucket(Throttle{Tokens: 3, FillTimeMs: 10, FillCount: 1}, false)
	for i, want := range []struct {
		ms   int64
		take bool
	}{{0, true}, {0, true}, {0, true}, {0, false}, {10, false}, {11, true}, {11, false}, {60, true}, {60, true}, {60, true}, {60, false}} {
		if got := b.Take(want.ms, false); got != want.take {
			t.Errorf("%d: at %d ms: %v", i, want.ms, got)
		}
	}
	if d := b.Deficit.Summary(); d.Count != 7 || d.High != 3 {
		t.Errorf("deficits %+v", d)
	}
	weighted := NewTokenBucket(Throttle{Tokens: 2, FillTimeMs: 1, FillCount: 1, Weighted: true, NewWeight: 3, RenewWeight: 2}, false)
	for i, want := range []bool{true, true, false} { // 6 tokens: 2 for the renewed, 3 for the new one, 1 left
		if got := weighted.Take(0, i == 0); got != want {
			t.Errorf("weighted %d: %v", i, got)
		}
	}
}

// TestTokensDropAtRandom: the share of dropped openings rises while the bucket is empty, and falls when it is full
// again (BlueThrottle.checkBlue).
func TestTokensDropAtRandom(t *testing.T) {
	b := NewTokenBucket(Throttle{Tokens: 1, FillTimeMs: 1_000_000, FillCount: 1, FreezeMs: 10, DropIncrease: 0.5, DropDecrease: 0.25}, false)
	b.random = func() float64 { return 0.4 }
	b.Take(1, false)
	if b.Take(12, false); b.DropChance() != 0.5 {
		t.Errorf("share %v with an empty bucket", b.DropChance())
	}
	b.left = 1
	if b.Take(13, false) {
		t.Error("not dropped at a share of 0.5 and a draw of 0.4")
	}
	if !b.Take(30, false) || b.DropChance() != 0.25 {
		t.Errorf("share %v with a full bucket", b.DropChance())
	}
}
