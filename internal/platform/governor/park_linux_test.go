package governor

import (
	"context"
	"testing"
	"time"
)

func TestParkEndsWhenTheProcessWorks(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	began, ended := processorTime(), make(chan struct{})
	go func() {
		park(ctx)
		close(ended)
	}()
	for working := true; working; {
		select {
		case <-ended:
			working = false
		default:
		}
	}
	if used := processorTime() - began; ctx.Err() != nil || used < procsParkCPU/2 {
		t.Errorf("it ended after %v of CPU time: %v", used, ctx.Err())
	}
}
