package config

import (
	"testing"
	"time"

	"gopherwood/internal/coord/admission"
)

func TestThrottleKeys(t *testing.T) {
	c, err := Load(write(t, `enforceQuota=true
connection_throttle_tokens=100
connection_throttle_freeze_time=-1
connection_throttle_drop_increase=0.5
connection_throttle_weight_enabled=true
globalOutstandingLimit=500
request_throttle_max_requests=20
throttled_op_wait_time=300
largeRequestThreshold=-1
largeRequestMaxBytes=1000000
request_throttle_stall_time=5`))
	if err != nil {
		t.Fatal(err)
	}
	want := admission.Throttle{Tokens: 100, DropIncrease: 0.5, Weighted: true, GlobalOutstanding: 500, MaxRequests: 20, OpWait: 300 * time.Millisecond, LargeMaxBytes: 1_000_000}
	if !c.Server.EnforceQuota || c.Server.Throttle != want || len(c.Ignored) != 1 || len(c.Unknown) != 0 {
		t.Errorf("%v, %+v, ignored %v, unknown %v", c.Server.EnforceQuota, c.Server.Throttle, c.Ignored, c.Unknown)
	}
}
