package sim

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gopherwood/internal/platform/test/testenv"
	"gopherwood/internal/sim/engine"
)

// TestScripts runs the scripts of testdata, each of which showed a mistake once.
func TestScripts(t *testing.T) {
	names, err := filepath.Glob("testdata/*.sim")
	if err != nil || len(names) == 0 {
		t.Fatalf("%d scripts, %v", len(names), err)
	}
	for _, name := range names {
		f, err := os.Open(name)
		if err != nil {
			t.Fatal(err)
		}
		s, err := engine.ReadScript(f)
		f.Close()
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if r := simulate(engine.Options{Script: s}); r.Violation != "" {
			t.Errorf("%s: %s", name, r)
		}
	}
}

// TestScriptIsTheSeed holds that a seed and what it spells out are the same simulation, in each mode.
func TestScriptIsTheSeed(t *testing.T) {
	testenv.Long(t)
	for _, mode := range []engine.Mode{engine.Safe, engine.Beyond} {
		for seed := uint64(1); seed <= 2; seed++ {
			o := engine.Options{Seed: seed, Mode: mode}
			text := engine.Draw(&o).String()
			s, err := engine.ReadScript(strings.NewReader(text))
			if err != nil {
				t.Fatal(err)
			}
			if again := s.String(); again != text {
				t.Errorf("the script\n%s\nwas read and written as\n%s", text, again)
			}
			a, b := simulate(o), simulate(engine.Options{Script: s})
			if a.Hash != b.Hash || a.Events != b.Events {
				t.Errorf("seed %d: %d events, hash %x; its script: %d, %x", seed, a.Events, a.Hash, b.Events, b.Hash)
			}
		}
	}
}
