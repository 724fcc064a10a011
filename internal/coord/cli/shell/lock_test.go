package shell

import (
	"testing"
	"time"

	"github.com/spf13/cobra"
)

func TestWaitFlags(t *testing.T) {
	for flag, want := range map[string]*patience{
		"-w0": {none: true}, "-w1": {limit: time.Second}, "-w.5": {limit: time.Second / 2}, "-w2m": {limit: 2 * time.Minute},
		"-w0s": {}, "--wait=0": {}, "--wait=3": {limit: 3 * time.Second}, "-n": {none: true},
		"-w-1": nil, "-wNaN": nil, "-w1e30": nil, "-wsoon": nil,
	} {
		h, cmd := &holder{}, &cobra.Command{}
		h.flags(cmd)
		if err := cmd.ParseFlags([]string{flag}); (err == nil) != (want != nil) || want != nil && h.wait != *want {
			t.Errorf("%s: %+v, %v; want %+v", flag, h.wait, err, want)
		}
	}
}
