package arkcmd

import (
	"cmp"
	"time"

	"github.com/spf13/pflag"

	"gopherwood/internal/ark/masters"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/ark/storage"
	"gopherwood/internal/cli/cliutil"
)

// maxScrubRate is in MiB a second.
const maxScrubRate = 1 << 20

// arkIntegrityFlags are the settings of ark serve that protect data.
type arkIntegrityFlags struct {
	minCopies  int
	scrubRate  int64
	quarantine time.Duration
	flags      *pflag.FlagSet
}

func (s *arkIntegrityFlags) define(f *pflag.FlagSet) {
	s.flags = f
	f.IntVar(&s.minCopies, "min-copies", masters.MaxMinCopies, "up-to-date replicas required for a write: 1 or 2, at most --copies; use the same value on all metadata servers")
	f.Int64Var(&s.scrubRate, "scrub-rate", storage.DefaultScrubRate>>20,
		"background scrub rate per disk, in MiB/s; 0 disables it; "+
			"unless it is given, large disks get enough for a weekly pass")
	f.DurationVar(&s.quarantine, "quarantine", masters.DefaultQuarantine, "how long orphaned chunks, and chunks that a resync displaced, are kept")
}

func (s *arkIntegrityFlags) apply(c *server.Config) error {
	switch {
	case s.minCopies < 1 || s.minCopies > masters.MaxMinCopies:
		return cliutil.Usagef("--min-copies %d: give 1 or %d", s.minCopies, masters.MaxMinCopies)
	case s.scrubRate < 0 || s.scrubRate > maxScrubRate:
		return cliutil.Usagef("--scrub-rate %d is out of range; use 0 to %d MiB/s", s.scrubRate, maxScrubRate)
	case s.quarantine < time.Second:
		return cliutil.Usagef("--quarantine %v: give at least 1s; gopherwood ark fsck --delete-orphans ends it early", s.quarantine)
	}
	c.MinCopies, c.ScrubRate, c.Quarantine = s.minCopies, cmp.Or(s.scrubRate<<20, -1), s.quarantine
	if !s.flags.Changed("scrub-rate") {
		c.ScrubRate = 0
	}
	return nil
}
