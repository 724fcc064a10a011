package testenv

import (
	"flag"
	"fmt"
	"testing"
)

type recorder struct {
	testing.TB
	outcome string
}

func (r *recorder) Fatal(args ...any) { r.outcome = "failed: " + fmt.Sprint(args...) }
func (r *recorder) Skip(args ...any)  { r.outcome = "skipped: " + fmt.Sprint(args...) }

func TestMissingProgram(t *testing.T) {
	setShort := func(short bool) {
		if err := flag.Set("test.short", fmt.Sprint(short)); err != nil {
			t.Fatal(err)
		}
	}
	defer setShort(testing.Short())
	for _, c := range []struct {
		ci    string
		short bool
		want  string
	}{{"", false, "skipped"}, {"false", false, "skipped"}, {"true", true, "skipped"}, {"true", false, "failed"}} {
		t.Setenv("CI", c.ci)
		setShort(c.short)
		r := &recorder{TB: t}
		NeedProgram(r, "no-such-program")
		if want := c.want + ": missing prerequisite: no-such-program is not installed"; r.outcome != want {
			t.Errorf("CI=%s, short %t: got %q, want %q", c.ci, c.short, r.outcome, want)
		}
	}
}
