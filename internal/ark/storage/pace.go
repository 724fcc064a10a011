package storage

import (
	"context"
	"math"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
	"golang.org/x/time/rate"

	"gopherwood/internal/ark/common/routing"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/platform/concurrent"
)

// shares counts the streams that share a server's bandwidth, and a disk's time. A move has one from each of its
// sources. Only senders wait: the routing information tells them the share of each stream at both ends.
type shares struct {
	mu              sync.Mutex
	rev             uint64 // of the topology that the other fields were computed from
	policy          topology.Policy
	out, in         map[uint16]int64 // streams by server
	diskOut, diskIn map[topology.Slot]int64
}

// share is what one stream gets.
type share struct {
	limit    float64 // bytes per second
	ofServer float64 // likewise, if the rate applied to each server; a disk's clients use the same network
	streams  int64   // that share the busier disk
}

// between returns the share of a stream between two disks.
func (s *shares) between(router *routing.Router, from, to topology.Slot) share {
	f, _ := router.Cluster()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.rev < f.Rev || s.out == nil {
		s.count(&f)
	}
	total := float64(s.policy.MoveRate)
	one := share{streams: max(s.diskOut[from], s.diskIn[to], 1)}
	one.ofServer = total / float64(max(s.out[from.Server()], s.in[to.Server()], 1))
	if one.limit = one.ofServer; s.policy.PerDisk {
		one.limit = total / float64(one.streams)
	}
	return one
}

func (s *shares) count(f *topology.Cluster) {
	s.rev, s.policy, s.out, s.in = f.Rev, f.Settings(), make(map[uint16]int64), make(map[uint16]int64)
	s.diskOut, s.diskIn = make(map[topology.Slot]int64), make(map[topology.Slot]int64)
	for i := range f.Chains {
		m, ok := f.Chains[i].Joiner()
		if !ok || m.State != topology.Syncing {
			continue
		}
		for _, source := range f.Chains[i].Sources() {
			from, to := source.Target.Slot(), m.Target.Slot()
			s.out[from.Server()]++
			s.in[to.Server()]++
			s.diskOut[from]++
			s.diskIn[to]++
		}
	}
}

// pacer limits the copies of one move. It has no tokens at first, and gains none while it is idle, so that many small
// moves keep the limit too.
type pacer struct {
	sem     *semaphore.Weighted // guards what follows
	at      time.Time           // of the last attempt
	limiter *rate.Limiter
}

func newPacer() *pacer { return &pacer{sem: semaphore.NewWeighted(1), limiter: rate.NewLimiter(0, 0)} }

// wait blocks until that many bytes may be sent. It returns false if ctx ends first; the accumulated tokens are kept.
func (p *pacer) wait(ctx context.Context, bytes int64, limit func() float64) bool {
	if p.sem.Acquire(ctx, 1) != nil {
		return false
	}
	defer p.sem.Release(1)
	for {
		r, now := limit(), time.Now()
		p.limiter.SetBurstAt(p.at, int(min(float64(bytes)+r*paceStep.Seconds(), math.MaxInt32)))
		if now.Sub(p.at) >= 2*paceStep { // nobody has been waiting
			p.limiter.SetLimitAt(p.at, 0)
		}
		p.at = now
		p.limiter.SetLimitAt(now, rate.Limit(r))
		if p.limiter.AllowN(now, int(bytes)) {
			return true
		}
		refill := time.Duration((float64(bytes) - p.limiter.TokensAt(now)) / r * float64(time.Second))
		if !concurrent.Sleep(ctx, min(paceStep, refill+time.Millisecond)) {
			return false
		}
	}
}
