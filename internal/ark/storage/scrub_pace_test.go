package storage

import (
	"testing"
	"time"

	"gopherwood/internal/ark/storage/chunkstore"
)

func TestScrubPace(t *testing.T) {
	const chunk, ms = 4 << 20, time.Millisecond
	small := chunkstore.Usage{Chunks: 10, Bytes: 10 * chunk}
	large := chunkstore.Usage{Chunks: 15_000_000_000_000 / chunk, Bytes: 15e12}
	for name, tt := range map[string]struct {
		pace       scrubPace
		took, want time.Duration
	}{
		"a small disk":           {scrubPace{0, small, false}, 20 * ms, 250 * ms},
		"a large one":            {scrubPace{0, large, false}, 20 * ms, scrubPass / time.Duration(large.Chunks)},
		"with a rate":            {scrubPace{DefaultScrubRate, large, false}, 20 * ms, 250 * ms},
		"with clients":           {scrubPace{0, large, true}, 50 * ms, 150 * ms},
		"with very busy clients": {scrubPace{0, large, true}, 900 * ms, 250 * ms},
	} {
		if got := tt.pace.pause(chunk, tt.took); (got - tt.want).Abs() > ms {
			t.Errorf("%s: a pause of %v, want %v", name, got, tt.want)
		}
	}
}

func TestFloorOfMovesIsForEachServer(t *testing.T) {
	const limit, disks, now = 100 << 20, 16, 1000
	y, one := &yield{}, share{limit: limit, ofServer: limit / disks, streams: 1}
	y.noteCopy(fullCopyBytes, time.Minute)
	idle := y.rate(now, one, true)
	if y.noteClient(now); idle != limit || disks*y.rate(now, one, true) != limit*healFloor {
		t.Errorf("a disk heals at %.0f while idle, and at %.0f with clients", idle, y.rate(now, one, true))
	}
}
