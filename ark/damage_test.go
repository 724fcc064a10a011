package ark_test

import (
	"testing"

	"gopherwood/ark"
)

func TestKnownDamageSurvivesAFailover(t *testing.T) {
	t.Parallel()
	f := start(t, 3)
	c := f.dial()
	awaitStatus(t, c, "all chains are whole", isWhole)
	f.must(c.WriteFile(t.Context(), "/lost", some(1, 1000)))
	f.purge(f.attr("/lost").ID)
	if r, err := c.Check(t.Context(), ark.CheckOptions{}); err != nil || r.DamagedFiles != 1 {
		t.Fatalf("%+v, %v", r, err)
	}
	before := awaitStatus(t, c, "it responds", func(*ark.Status) bool { return true })
	f.Stop(int(before.Leader - 1))
	after := awaitStatus(t, c, "another server leads", func(s *ark.Status) bool { return s.Leader != before.Leader })
	if after.LastCheck.DamagedFiles != 1 {
		t.Errorf("%+v", after.LastCheck)
	}
}
