package arkcmd

import (
	"cmp"
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"gopherwood/internal/ark/metadata/leader"
	"gopherwood/internal/ark/metadata/masters"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/ark/storage"
	"gopherwood/internal/platform/cliutil"
)

// The bounds of --scrub-rate, in bytes a second. The lower one admits 1MB.
const (
	minScrubRate = 1e6
	maxScrubRate = 1 << 40
)

// arkIntegrityFlags are the settings of ark serve that protect data.
type arkIntegrityFlags struct {
	minCopies  int
	scrubRate  int64 // as in server.Config
	quarantine time.Duration
}

func (s *arkIntegrityFlags) define(f *pflag.FlagSet) {
	f.IntVar(&s.minCopies, "min-copies", masters.MaxMinCopies, "up-to-date replicas required for a write: 1 or 2, at most --copies; use the same value on all metadata servers")
	f.Var(cliutil.Func("size", func(text string) error {
		rate, err := parseScrubRate(text)
		s.scrubRate = cmp.Or(rate, -1)
		return err
	}), "scrub-rate", fmt.Sprintf("background scrub rate per disk and second; a number without a unit is in MiB, and 0 "+
		"disables it (default: %dMiB, or enough for a weekly pass)", storage.DefaultScrubRate>>20))
	cliutil.DurationVar(f, &s.quarantine, "quarantine", leader.DefaultQuarantine,
		"how long orphaned chunks, and chunks that a resync displaced, are kept")
}

func (s *arkIntegrityFlags) apply(c *server.Config) error {
	switch {
	case s.minCopies < 1 || s.minCopies > masters.MaxMinCopies:
		return cliutil.Usagef("--min-copies %d: give 1 or %d", s.minCopies, masters.MaxMinCopies)
	case s.quarantine < time.Second:
		return cliutil.Usagef("--quarantine %v: give at least 1s; gopherwood ark fsck --delete-orphans ends it early", s.quarantine)
	}
	c.MinCopies, c.ScrubRate, c.Quarantine = s.minCopies, s.scrubRate, s.quarantine
	return nil
}
