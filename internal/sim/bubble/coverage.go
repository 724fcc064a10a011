package bubble

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// countsVariable names a directory in which the parts of a long run collect their counts.
const countsVariable = "GOPHERWOOD_SIM_COUNTS"

// coverage is how often each kind of event has occurred in some seeds.
type coverage struct {
	Seeds  uint64
	Counts map[string]int
}

// CheckCoverage fails the test for each kind of event that has not occurred, if there were enough seeds for all.
//
// With GOPHERWOOD_SIM_COUNTS, it only saves the counts in that directory. A run with no seeds then checks their sum.
func (s *Seeds) CheckCoverage(t *testing.T, counts map[string]int, kinds []string, enough uint64) {
	if err := s.checkCoverage(os.Getenv(countsVariable), counts, kinds, enough); err != nil {
		t.Error(err)
	}
}

func (s *Seeds) checkCoverage(dir string, counts map[string]int, kinds []string, enough uint64) (err error) {
	c := coverage{s.Count, counts}
	switch {
	case dir != "" && s.Count > 0:
		return c.save(filepath.Join(dir, fmt.Sprintf("%d.json", s.Start)))
	case dir != "":
		if c, err = sumCoverage(dir); err != nil {
			return err
		} else if c.Seeds < enough {
			return fmt.Errorf("%s has the counts of %d seeds, and the check needs %d", dir, c.Seeds, enough)
		}
	case s.Count < enough:
		return nil
	}
	for _, kind := range kinds {
		if c.Counts[kind] == 0 {
			err = errors.Join(err, fmt.Errorf("%q never occurred in %d seeds", kind, c.Seeds))
		}
	}
	return err
}

func (c coverage) save(path string) error {
	text, err := json.Marshal(c)
	return errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, text, 0o644))
}

func sumCoverage(dir string) (coverage, error) {
	sum := coverage{Counts: map[string]int{}}
	files, err := os.ReadDir(dir)
	for _, file := range files {
		var part coverage
		text, readErr := os.ReadFile(filepath.Join(dir, file.Name()))
		err = errors.Join(err, readErr, json.Unmarshal(text, &part))
		sum.Seeds += part.Seeds
		for kind, n := range part.Counts {
			sum.Counts[kind] += n
		}
	}
	return sum, err
}
