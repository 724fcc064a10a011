package leader

import (
	"testing"
	"time"

	"gopherwood/internal/platform/test/virtualtime"
)

func TestPauseOfTheLeaderHardlyCounts(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := awakeClock{read: time.Now()}
		for range 100 {
			time.Sleep(100 * time.Millisecond)
			c.now()
		}
		if c.now() != 10*time.Second || c.resumedWithin(time.Hour) {
			t.Errorf("without a pause: %v", c.now())
		}
		time.Sleep(time.Minute)
		if c.now() != 10*time.Second+maxTick || !c.resumedWithin(time.Second) {
			t.Errorf("after a pause: %v", c.now())
		}
	})
}
