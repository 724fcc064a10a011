package timeline_test

import (
	"errors"
	"math/rand/v2"
	"testing"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/timeline"
)

const (
	second = int64(1000)
	minute = 60 * second
	hour   = 60 * minute
	year   = 365 * 24 * hour
	start  = 50 * year
)

// resolve gives the stamps the zxids from 1 on, and adds them in blocks, as the journal does.
func resolve(stamps []int64, perBlock int, timeMs, nowMs int64) (timeline.Point, error) {
	l := timeline.New(timeMs)
	for i := 0; i < len(stamps); {
		end, low, high := i+1, stamps[i], stamps[i]
		for ; end < min(i+perBlock, len(stamps)) && !timeline.StepsBack(high, stamps[end]); end++ {
			low, high = min(low, stamps[end]), max(high, stamps[end])
		}
		if l.BeginBlock(); !l.AddRange(int64(i), int64(end), low, high) {
			for j := i; j < end; j++ {
				l.Add(int64(j+1), stamps[j])
			}
		}
		i = end
	}
	return l.Resolve(nowMs)
}

func TestExamples(t *testing.T) {
	const h, y = 3600, 365 * 24 * 3600
	for _, c := range []struct {
		name          string
		stamps        []int64 // in seconds, like the times
		time, now     int64
		want, through int64 // through is set for a refusal
	}{
		{"in order", []int64{10, 20, 30}, 25, 40, 2, 0},
		{"before all", []int64{10, 20}, 5, 40, 0, 0},
		{"skew", []int64{10, 20, 19, 30}, 25, 40, 3, 0},
		{"frozen, before", []int64{10, 20, y, y}, 15, 100, 1, 0},
		{"frozen, during", []int64{10, 20, y, y}, 50, 100, 2, 4},
		{"frozen from the start", []int64{y, y}, 50, 100, 0, 2},
		{"corrected, during", []int64{10, 20, y, y, 60, 70}, 50, 100, 2, 4},
		{"corrected, after", []int64{10, 20, y, y, 60, 70}, 65, 100, 5, 0},
		{"corrected, much later", []int64{10, 20, y, y, 60, 70, y - 9, y + 9}, y + 1, 2 * y, 7, 0},
		{"frozen until the clock caught up", []int64{10, h, h, h, h + 9}, 50, 2 * h, 1, 4},
		{"ahead twice, between", []int64{10, y + 20, 30, 40, y + 50, 60}, 35, 100, 3, 0},
		{"ahead in stages", []int64{10, h, y, 30, 40}, 35, 100, 4, 0},
		{"behind, before", []int64{-2 * h, -h - 9, -h + 99, -h / 2, 10, 20, 30 - h, 40 - h, 50}, 15, 100, 5, 0},
		{"behind, during", []int64{-2 * h, -h - 9, -h + 99, -h / 2, 10, 20, 30 - h, 40 - h, 50}, 35, 100, 6, 8},
		{"behind, after", []int64{10, 20, 30 - h, 40 - h, 50, 60}, 55, 100, 5, 0},
		{"still behind", []int64{10, 20, 30 - h, 40 - h}, 35, 50 - h, 0, 4},
	} {
		stamps := make([]int64, len(c.stamps))
		for i, s := range c.stamps {
			stamps[i] = start + s*second
		}
		p, err := resolve(stamps, 1, start+c.time*second, start+c.now*second)
		got := [2]int64{p.Last}
		if e, ok := errors.AsType[*change.ClockError](err); ok {
			got = [2]int64{e.After, e.Through}
		}
		if got != [2]int64{c.want, c.through} {
			t.Errorf("%s: got %v, want %d and %d", c.name, got, c.want, c.through)
		}
		if p, err := resolve(stamps, 1, timeline.End, start+c.now*second); err != nil || p.Last != int64(len(stamps)) {
			t.Errorf("%s: the end is %+v, %v", c.name, p, err)
		}
	}
}

// incident is a period in which the clock is wrong.
type incident struct {
	fromMs, untilMs, errorMs int64
	frozen                   bool // the stamps stand still
}

// scenario is writes at true times, of which those in an incident have wrong stamps.
type scenario struct {
	times, stamps []int64
	incidents     []incident
	pauseMs       int64 // the longest between two writes
}

func newScenario(r *rand.Rand) *scenario {
	pick := func(v ...int64) int64 { return v[r.IntN(len(v))] }
	s := &scenario{pauseMs: pick(200, 3*second, minute)}
	now := start
	write := func(n int, stamp func() int64) {
		for range n {
			now += 1 + r.Int64N(s.pauseMs)
			s.times, s.stamps = append(s.times, now), append(s.stamps, stamp())
		}
	}
	right := func() int64 { return now }
	write(1+r.IntN(3000), right)
	for range r.IntN(3) {
		// An error that is no larger than the pauses between writes leaves no trace.
		in := incident{fromMs: now, errorMs: pick(1, -1) * max(pick(20*second, 10*minute, 8*hour, year), 10*s.pauseMs)}
		in.frozen = in.errorMs > 0 && r.IntN(2) == 0
		n := min(1+r.Int64N(300), max(in.errorMs, -in.errorMs)/s.pauseMs/2)
		write(int(n), func() int64 {
			if in.frozen {
				return in.fromMs + in.errorMs
			}
			return now + in.errorMs
		})
		write(1, right)
		in.untilMs = now
		s.incidents = append(s.incidents, in)
		write(int(6*minute/s.pauseMs)+r.IntN(1000), right) // incidents in quick succession can have two explanations
	}
	return s
}

// isClear reports whether a time is so far from all incidents that it has to be resolved.
func (s *scenario) isClear(timeMs int64) bool {
	for _, in := range s.incidents {
		marginMs := 2*max(in.errorMs, -in.errorMs) + 5*minute
		if len(s.incidents) == 1 && in.errorMs >= 8*hour {
			marginMs = 0
		}
		if in.fromMs-marginMs <= timeMs && timeMs < in.untilMs+marginMs && (marginMs > 0 || timeMs < in.untilMs) ||
			in.fromMs+in.errorMs <= timeMs && timeMs <= in.untilMs+in.errorMs {
			return false
		}
	}
	return true
}

// An answer is the zxid of the true time, a refusal names zxids around that, and only times near an incident are refused.
func TestWrongClocks(t *testing.T) {
	answered, refused := 0, 0
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		s := newScenario(r)
		nowMs := s.times[len(s.times)-1] + r.Int64N(s.pauseMs)
		for range 40 {
			i := r.IntN(len(s.times))
			timeMs := []int64{s.times[i], s.times[i] - 1, s.stamps[i]}[r.IntN(3)]
			if n := len(s.incidents); n > 0 && r.IntN(2) == 0 {
				in := s.incidents[r.IntN(n)]
				timeMs = in.fromMs + r.Int64N(in.untilMs-in.fromMs) + []int64{0, in.errorMs, -in.errorMs}[r.IntN(3)]
			}
			if timeMs > nowMs {
				continue
			}
			want := int64(0)
			for int(want) < len(s.times) && s.times[want] <= timeMs {
				want++
			}
			p, err := resolve(s.stamps, 1+r.IntN(50), timeMs, nowMs)
			e, isRefusal := errors.AsType[*change.ClockError](err)
			switch {
			case !isRefusal && p.Last == want:
				answered++
			case isRefusal && e.After <= want && want <= e.Through && !s.isClear(timeMs):
				refused++
			default:
				t.Errorf("seed %d: time %d is zxid %#x, got %#x, %v; pause %d, incidents %+v", seed, timeMs, want, p.Last, err, s.pauseMs, s.incidents)
			}
		}
	}
	t.Logf("%d answered, %d refused", answered, refused)
}
