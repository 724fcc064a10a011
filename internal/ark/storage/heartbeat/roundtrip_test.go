package heartbeat

import (
	"slices"
	"testing"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
)

func TestDelayFromBeforeAnOutageIsNotReported(t *testing.T) {
	now := int64(10_000)
	l := NewLoop(Config{
		Now: func() int64 { return now }, MaxLease: 2400 * time.Millisecond,
		Collect: func() (*wire.Heartbeat, [][]topology.Report, Handler) {
			return &wire.Heartbeat{}, nil, func(int64, *wire.HeartbeatResponse, []Grant) {}
		},
	})
	// reported returns the delays in heartbeats that take the given times.
	reported := func(times ...int64) (delays []int64) {
		for _, ms := range times {
			if _, err := l.beat(true, func(p *wire.Heartbeat, _ *wire.HeartbeatResponse) error {
				delays, now = append(delays, p.DelayMs), now+ms
				return nil
			}); err != nil {
				t.Fatal(err)
			}
			now += tripWindow
		}
		return delays
	}
	if got := reported(2800, 2800, 2800, 2800); !slices.Equal(got, []int64{0, 0, 2800, 2800}) {
		t.Errorf("a slow network is reported as %v", got)
	}
	now += 7000
	if got := reported(3000, 1, 1, 1); !slices.Equal(got, []int64{0, 0, 1, 1}) {
		t.Errorf("after an outage, a fast network is reported as %v", got)
	}
}
