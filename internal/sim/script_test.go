package sim

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gopherwood/internal/platform/test/testenv"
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
		s, err := ReadScript(f)
		f.Close()
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if r := simulate(Options{Script: s}); r.Violation != "" {
			t.Errorf("%s: %s", name, r)
		}
	}
}

// TestScriptIsTheSeed holds that a seed and what it spells out are the same simulation, in each mode.
func TestScriptIsTheSeed(t *testing.T) {
	testenv.Long(t)
	for _, mode := range []Mode{Safe, Beyond} {
		for seed := uint64(1); seed <= 2; seed++ {
			o := Options{Seed: seed, Mode: mode}
			text := Draw(&o).String()
			s, err := ReadScript(strings.NewReader(text))
			if err != nil {
				t.Fatal(err)
			}
			if again := s.String(); again != text {
				t.Errorf("the script\n%s\nwas read and written as\n%s", text, again)
			}
			a, b := simulate(o), simulate(Options{Script: s})
			if a.Hash != b.Hash || a.Events != b.Events {
				t.Errorf("seed %d: %d events, hash %x; its script: %d, %x", seed, a.Events, a.Hash, b.Events, b.Hash)
			}
		}
	}
}
