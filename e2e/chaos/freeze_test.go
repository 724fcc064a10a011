package chaos

import (
	"strings"
	"testing"
	"time"

	"gopherwood/internal/platform/test/virtualtime"
)

func TestFreezesAreReported(t *testing.T) {
	var f freezes
	for _, gap := range []time.Duration{freezeTick, 2 * time.Minute, minFreeze - 1, 3 * time.Second} {
		f.tick(f.last.Add(gap))
	}
	if !strings.Contains(f.String(), "frozen for 2m3s (longest: 2m0s)") {
		t.Error(f)
	}
}

func TestWaitingIsNoFreeze(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		stop := watchFreezes()
		time.Sleep(healLimit)
		if f := stop(); !strings.Contains(f.String(), "never frozen") {
			t.Error(f)
		}
	})
}
