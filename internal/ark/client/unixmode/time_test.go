package unixmode

import (
	"testing"
	"time"
)

func TestSplitTime(t *testing.T) {
	for at, want := range map[time.Time][2]int64{
		time.Unix(1, 2_000_003):    {1002, 3},
		time.Unix(-1, 999_999_999): {-1, 999_999},
		time.Unix(1<<60, 0):        {maxSeconds * 1000, 0},
		time.Unix(-1<<60, 0):       {-maxSeconds * 1000, 0},
	} {
		if ms, ns := SplitTime(at); [2]int64{ms, int64(ns)} != want {
			t.Errorf("%d s: %d ms and %d ns, want %v", at.Unix(), ms, ns, want)
		}
	}
}
