package virtualtime

import (
	"bytes"
	"io/fs"
	"os"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"
)

// With synctest.Test, this crashes most runs under the race detector on two CPUs.
func TestConcurrentDueTimers(t *testing.T) {
	const rounds = 3000
	Test(t, func(t *testing.T) {
		start := time.Now()
		var wg sync.WaitGroup
		for range 4 {
			wg.Go(func() {
				for range rounds {
					<-time.After(0)
					time.AfterFunc(0, func() {})
					fired := make(chan struct{})
					time.AfterFunc(time.Millisecond, func() { close(fired) })
					<-fired
				}
			})
		}
		wg.Wait()
		if got := time.Since(start); got != rounds*time.Millisecond {
			t.Errorf("%v of virtual time passed, want %v", got, rounds*time.Millisecond)
		}
	})
}

func TestLimitEndsWithLastHolder(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(3))
	var limit cpuLimit
	for i, step := range []struct {
		do   func()
		want int
	}{{limit.acquire, 1}, {limit.acquire, 1}, {limit.release, 1}, {limit.release, 3}} {
		step.do()
		if got := runtime.GOMAXPROCS(0); got != step.want {
			t.Fatalf("after step %d GOMAXPROCS is %d, want %d", i, got, step.want)
		}
	}
}

func TestNoOtherPackageStartsABubble(t *testing.T) {
	root, checked := os.DirFS("../../../.."), 0
	err := fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." && (strings.HasPrefix(d.Name(), ".") || name == "internal/platform/test/virtualtime"):
			return fs.SkipDir
		case d.IsDir() || !strings.HasSuffix(name, ".go"):
			return nil
		}
		checked++
		source, err := fs.ReadFile(root, name)
		if bytes.Contains(source, []byte("synctest.Test(")) {
			t.Errorf("%s calls synctest.Test, which can crash the race detector; call virtualtime.Test", name)
		}
		return err
	})
	if err != nil || checked == 0 {
		t.Fatalf("checked %d files: %v", checked, err)
	}
}
