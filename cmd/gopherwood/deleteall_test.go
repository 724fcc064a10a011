package main

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/coord/fakezk"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

// failingSubtree makes "/my app", which takes deleteall several transactions. All but the first get the verdict. It returns how
// many znodes are gone, and whether a verdict was given.
func failingSubtree(t *testing.T, later fakezk.Verdict) (gone func() int, failed *atomic.Bool) {
	s := clitest.FakeServer(t)
	s.Do(zk.OpCreate, "/my app", "")
	for i := range 600 {
		s.Do(zk.OpCreate, fmt.Sprint("/my app/", i), "")
	}
	before, transactions, failed := s.Nodes(), 0, new(atomic.Bool)
	s.Hook(func(r fakezk.Request) fakezk.Verdict {
		if r.Op == zk.OpMulti || r.Op == zk.OpDelete {
			if transactions++; transactions > 1 {
				failed.Store(true)
				return later
			}
		}
		return fakezk.Verdict{}
	})
	return func() int { return before - s.Nodes() }, failed
}

const restoreRemedy = ", and gopherwood history -R '/my app' prints the command that restores them"

func TestInterruptedDeleteallSaysHowToRestore(t *testing.T) {
	gone, stalled := failingSubtree(t, fakezk.Verdict{Fate: fakezk.Silent})
	var errs sharedOutput
	p := program(t, "deleteall", "/my app")
	p.Stderr = &errs
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "a transaction is not answered", stalled.Load)
	if err := p.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	_ = p.Wait() // the exit code says the same
	m := regexp.MustCompile(`interrupted; at least (\d+) znodes were deleted` + restoreRemedy).FindStringSubmatch(errs.String())
	if codeOf(p) != 130 || m == nil {
		t.Fatalf("exit code %d: %s", codeOf(p), errs.String())
	}
	if n, _ := strconv.Atoi(m[1]); n > gone() {
		t.Errorf("it claims %d znodes, but %d are gone", n, gone())
	}
}

func TestFailedDeleteallSaysHowToRestore(t *testing.T) {
	gone, _ := failingSubtree(t, fakezk.Verdict{Code: zk.ErrNoAuth})
	o := run(t.Context(), "", "deleteall", "/my app")
	if want := fmt.Sprintf(`; %d znodes were deleted before that`, gone()) + restoreRemedy; o.code != cliutil.ExitNoAuth || !strings.Contains(o.err, want) {
		t.Errorf("%+v, want %q", o, want)
	}
}
