package engine

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"strings"
	"testing"

	"gopherwood/internal/platform/test/testenv"
)

func TestOtherWorkloadsMustBeSupplied(t *testing.T) {
	if r := Run(Options{Seed: 1, Workload: "tree"}); !strings.Contains(r.Violation, "NewWorkload") {
		t.Errorf("a workload that nobody supplies gives %s", r)
	}
}

func TestReadScriptRefuses(t *testing.T) {
	whole := Draw(&Options{Seed: 1}).String()
	for _, c := range []struct{ name, text string }{
		{"nothing", ""},
		{"an unknown word", whole + "weather fine\n"},
		{"no value", whole + "clients\n"},
		{"a fault that there is not", whole + "fault 1 earthquake 2\n"},
		{"half a fault", whole + "fault 1 kill\n"},
		{"too many servers", whole + "servers 99\n"},
		{"only observers", whole + "observers 7\nservers 7\n"},
		{"a mode that there is not", whole + "mode wild\n"},
		{"steps that go back", whole + "steps 7-3\n"},
		{"a number that is none", whole + "clients many\n"},
		{"a workload that there is not", whole + "workload none\n"},
	} {
		if _, err := ReadScript(strings.NewReader(c.text)); err == nil {
			t.Errorf("a script with %s is taken", c.name)
		}
	}
}

// TestStepsLeftOut holds what shrinking rests on: a script without clients' steps does less, and without faults nothing goes wrong.
func TestStepsLeftOut(t *testing.T) {
	s := Draw(&Options{Seed: 3, Workload: "ledger"})
	all := Run(Options{Script: s})
	less := s.clone()
	less.steps = spans{{0, 9}}
	few := Run(Options{Script: less})
	if few.Violation != "" || few.Stats.Acked == 0 || few.Stats.Acked > 80 || few.Stats.Acked >= all.Stats.Acked {
		t.Errorf("ten steps answered %d commands, all of them %d; %s", few.Stats.Acked, all.Stats.Acked, few.Violation)
	}
	less = s.clone()
	less.Faults = nil
	if calm := Run(Options{Script: less}); calm.Violation != "" || calm.Stats.Faults != [faultKinds]int{} {
		t.Errorf("without faults: %s", calm)
	}
}

// TestPicture draws pictures until everything that they can show has happened, and holds that each is whole, and that the run was not another one for being
// watched.
func TestPicture(t *testing.T) {
	testenv.Long(t)
	wanted := map[string]bool{}
	for _, f := range pictureFormats {
		wanted[f] = true
	}
	for seed := uint64(1); seed <= 100 && len(wanted) > 0; seed++ {
		o := Options{Seed: seed, Mode: Beyond, Workload: "ledger"}
		o.watch = func(l *traceLine) { delete(wanted, l.format) }
		Run(o)
		if seed > 2 {
			continue
		}
		var b bytes.Buffer
		r, err := Picture(&b, Options{Seed: seed, Workload: "ledger"}, 0, 0)
		if err != nil {
			t.Fatal(err)
		}
		if plain := Run(Options{Seed: seed, Workload: "ledger"}); plain.Hash != r.Hash {
			t.Errorf("seed %d is another run when it is drawn", seed)
		}
		for d := xml.NewDecoder(&b); ; {
			if _, err := d.Token(); errors.Is(err, io.EOF) {
				break
			} else if err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
		}
	}
	for f := range wanted {
		t.Errorf("the picture waits for %q, which never happens", f)
	}
}
