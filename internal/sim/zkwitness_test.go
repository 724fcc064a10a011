package sim

import (
	"strings"
	"testing"

	"gopherwood/internal/sim/engine"
	"gopherwood/internal/sim/history"
	"gopherwood/zk"
)

// TestWitness holds that what clients are told is judged by package history, too: one word changed, and the run fails.
func TestWitness(t *testing.T) {
	for name, lie := range map[string]func(o *history.Op) bool{
		"other data": func(o *history.Op) bool {
			o.ReadData += "?"
			return o.Kind == history.Read && o.Code == zk.OK && o.Answered()
		},
		"an older read after a sync": func(o *history.Op) bool {
			o.Zxid = 1
			return o.Synced && o.Answered()
		},
		"a write that was none": func(o *history.Op) bool {
			was := o.Code
			o.Code = zk.ErrBadVersion
			return o.Kind == history.Set && was == zk.OK && o.Answered()
		},
	} {
		told := false
		liar := scenario{tamper: func(h *history.History) {
			for i := range h.Clients {
				for j := range h.Clients[i].Ops {
					o := h.Clients[i].Ops[j]
					if !told && j > len(h.Clients[i].Ops)/2 && lie(&o) {
						h.Clients[i].Ops[j], told = o, true
					}
				}
			}
		}}
		r := simulate(engine.Options{Seed: 4, Profile: engine.Calm, Servers: 3, Workload: "server", NewWorkload: liar.newWorkload})
		if !told || !strings.Contains(r.Violation, "no correct ensemble") {
			t.Errorf("%s: told %v, and found is %q", name, told, r.Violation)
		}
	}
}
