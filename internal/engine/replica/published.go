package replica

import (
	"slices"
	"sync/atomic"
	"time"
)

// published is the copy of the status that Status falls back to while the state machine holds up the loop. The loop renews
// it every statusPatience, and when the leader or the members change.
type published struct {
	status  atomic.Pointer[Status]
	applied atomic.Uint64 // index at the end of the last batch
	ticked  atomic.Int64  // when status was stored, in nanoseconds since base
	inBatch atomic.Bool   // the loop is between BeginBatch and EndBatch
	loading atomic.Bool   // the state is being loaded at the start
	base    time.Time     // constant
}

// store is the loop's.
func (p *published) store(s Status) {
	p.status.Store(&s)
	p.ticked.Store(int64(time.Since(p.base)))
}

// blocked reports whether a caller who has waited that long had better not wait for the loop.
func (p *published) blocked(waited time.Duration) bool {
	return p.inBatch.Load() && (waited > 0 || p.age() > statusTimeout)
}

// now is the member's monotonic clock.
func (p *published) now() time.Duration { return time.Since(p.base) }

func (p *published) age() time.Duration { return time.Since(p.base) - time.Duration(p.ticked.Load()) }

// load returns a copy that the caller may change; the zero value if there is none yet. timeout is Config.ApplyTimeout.
func (p *published) load(timeout time.Duration) (s Status) {
	stored := p.status.Load()
	if stored == nil {
		return s
	}
	s = *stored
	s.Members, s.Lists, s.Foreign = slices.Clone(s.Members), slices.Clone(s.Lists), slices.Clone(s.Foreign)
	s.Applied = max(s.Applied, p.applied.Load())
	s.Commit, s.LastIndex = max(s.Commit, s.Applied), max(s.LastIndex, s.Applied)
	s.Stalled = s.Stalled || !p.loading.Load() && p.age() > timeout
	return s
}
