package lease

import "testing"

func TestLease(t *testing.T) {
	var l Lease
	if l.Alive(0) || l.Left(0) != 0 {
		t.Error("alive without a proof")
	}
	l.Answered(100, 250, 300)
	for now, want := range map[int64]int64{250: 50, 299: 1, 300: 0, 301: 0} {
		if got := l.Left(now); got != want || l.Alive(now) != (want > 0) {
			t.Errorf("at %d there are %d left, want %d", now, got, want)
		}
	}
	l.Answered(90, 260, 300) // an older question
	if got := l.Left(250); got != 50 {
		t.Errorf("an older question shortens the lease to %d", got)
	}
	l.Answered(400, 410, 300) // doubt ends, if the session was still there
	if !l.Alive(410) {
		t.Error("in doubt after an answer")
	}
}
