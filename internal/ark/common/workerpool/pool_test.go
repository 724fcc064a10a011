package workerpool

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"weak"

	"go.uber.org/goleak"

	"gopherwood/internal/platform/test/virtualtime"
)

func TestPool(t *testing.T) {
	defer goleak.VerifyNone(t)
	done := make(chan struct{})
	defer close(done)
	c := Until(done)
	var n atomic.Int64
	var wg sync.WaitGroup
	for range 10 * maxIdle {
		wg.Add(1)
		c.Do(func() { n.Add(1); wg.Done() })
	}
	wg.Wait()
	if n.Load() != 10*maxIdle {
		t.Errorf("%d tasks were done", n.Load())
	}
}

// A task may refer to the data of a whole chunk.
func TestIdleWorkerForgetsItsTask(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := Until(t.Context().Done())
		data := new([1 << 10]byte)
		kept := weak.Make(data)
		c.Do(func() { data[0]++ })
		time.Sleep(time.Second)
		if runtime.GC(); kept.Value() != nil {
			t.Error("an idle worker keeps the data of its last task")
		}
	})
}
