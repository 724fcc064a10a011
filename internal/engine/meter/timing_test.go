package meter

import (
	"testing"
	"time"
)

func TestTimingStaysSmall(t *testing.T) {
	tm := StageTimer{Now: time.Now()}
	for range 10 * maxTakenHead {
		tm.Submitted()
		tm.Submitted()
		tm.Acked()
		tm.Acked()
		tm.Acked() // one too many, as after a snapshot
	}
	tm.Submitted()
	if len(tm.taken)-tm.head != 1 || cap(tm.taken) > 4*maxTakenHead {
		t.Errorf("%d chunks, %d kept", len(tm.taken)-tm.head, cap(tm.taken))
	}
}
