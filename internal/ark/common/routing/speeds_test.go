package routing

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/internal/ark/common/detector"
	"gopherwood/internal/platform/test/virtualtime"
)

// readFor reads from the cheapest of three servers, with four readers. It returns the reads of each, and the hedges.
func readFor(s *Speeds, length time.Duration, latency func(uint16) time.Duration) (reads [3]int64, hedges int64) {
	var readers sync.WaitGroup
	for range 4 {
		readers.Go(func() {
			for end := time.Now().Add(length); time.Now().Before(end); {
				best, lowest := uint16(0), s.Cost(0, 1000)
				for id := uint16(1); id < 3; id++ {
					if cost := s.Cost(id, 1000); cost < lowest {
						best, lowest = id, cost
					}
				}
				r, late := s.Begin(best, 1000), make(chan struct{})
				r.Hedge(func() bool { return true }, func() { close(late) })
				atomic.AddInt64(&reads[best], 1)
				select {
				case <-time.After(latency(best)):
					r.End(true)
				case <-late:
					r.End(false)
					atomic.AddInt64(&hedges, 1)
				}
			}
		})
	}
	readers.Wait()
	return reads, hedges
}

func TestReadsLeaveASlowServerAndReturn(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s, fast := &Speeds{}, func(uint16) time.Duration { return 20 * time.Millisecond }
		even := func(when string) {
			if reads, hedges := readFor(s, 10*time.Second, fast); min(reads[0], reads[1], reads[2]) < 400 ||
				hedges > 0 {
				t.Errorf("%s: %v, %d hedges", when, reads, hedges)
			}
			if all := s.complaints(detector.SlowDownload); len(all) > 0 {
				t.Errorf("%s: %+v", when, all)
			}
		}
		even("before")
		reads, hedges := readFor(s, time.Minute,
			func(id uint16) time.Duration { return []time.Duration{20, 20, 5000}[id] * time.Millisecond })
		all := s.complaints(detector.SlowDownload)
		if reads[2] > 20 || hedges != reads[2] || reads[0]+reads[1] < 11_000 || len(all) != 1 || all[0].Server != 2 {
			t.Errorf("%v, %d hedges, %+v", reads, hedges, all)
		}
		readFor(s, maxTrust, fast)
		even("after")
	})
}

func TestUniformSlownessStaysWithinTheBudget(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := &Speeds{}
		readFor(s, time.Second, func(uint16) time.Duration { return time.Millisecond })
		reads, hedges := readFor(s, 5*time.Minute, func(uint16) time.Duration { return 3 * time.Second })
		if hedges > hedgeBurst || len(s.complaints(detector.SlowDownload)) > 0 {
			t.Errorf("%v, %d hedges, %+v", reads, hedges, s.complaints(detector.SlowDownload))
		}
	})
}

func TestServerIsComparedOnlyWithRecentMeasurements(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var s Speeds
		upload := func(server uint16, took time.Duration) {
			r := s.Begin(server, 1<<20)
			time.Sleep(took)
			r.End(true)
		}
		for pause, compared := range map[time.Duration]bool{time.Second: true, 10 * time.Second: false} {
			s = Speeds{}
			upload(1, time.Millisecond)
			time.Sleep(pause)
			upload(2, time.Second)
			if got := s.complaints(detector.SlowUpload); len(got) != 1 || (got[0].Usual > 0) != compared {
				t.Errorf("after a pause of %v: %+v", pause, got)
			}
		}
	})
}

func TestComplaintNeedsFasterServersBeforeAndAfter(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const fast, slow = time.Millisecond, time.Second
		cases := map[[2]time.Duration]bool{{fast, fast}: true, {fast, slow}: false, {slow, fast}: false}
		for others, want := range cases {
			var s Speeds
			upload := func(server uint16, took time.Duration) {
				r := s.Begin(server, 1<<20)
				time.Sleep(took)
				r.End(true)
			}
			upload(1, others[0])
			upload(2, slow)
			for range 3 {
				upload(1, others[1])
			}
			all := s.complaints(detector.SlowUpload)
			if got := slices.ContainsFunc(all, func(c detector.Complaint) bool { return c.Usual > 0 }); got != want {
				t.Errorf("beside a server that takes %v: %+v", others, all)
			}
		}
	})
}

// A slow sender has traffic on one link. Its other link only has speed tests, which rest for long in between.
func TestSlowLinksStayComparableBetweenSpeedTests(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const traffic, tested = 1, 2
		s := &Speeds{}
		transfer := func(server uint16, took time.Duration) (ms int64) {
			r := s.Begin(server, 128<<10)
			time.Sleep(took)
			r.End(true)
			_, ms, _ = s.Rate()
			return ms
		}
		transfer(tested, 2*time.Second)
		for rested := time.Now(); time.Since(rested) < (testRest+1)*2*time.Second; {
			if ms := transfer(traffic, 500*time.Millisecond); ms != 500 {
				t.Fatalf("%v after the speed test, the fastest link takes %d ms, want 500", time.Since(rested), ms)
			}
		}
		transfer(tested, 10*time.Millisecond)
		time.Sleep(sameRound)
		if ms := transfer(traffic, 500*time.Millisecond); ms != 0 {
			t.Errorf("a single slow link counts as %d ms, want 0", ms)
		}
	})
}
