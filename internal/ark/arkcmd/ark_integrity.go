package arkcmd

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/pflag"

	"gopherwood/internal/ark/metadata/leader"
	"gopherwood/internal/ark/metadata/masters"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/ark/storage"
	"gopherwood/internal/platform/bytesize"
	"gopherwood/internal/platform/cliutil"
)

// The bounds of --scrub-rate, in bytes a second. The lower one admits 1MB.
const (
	minScrubRate = 1e6
	maxScrubRate = 1 << 40
)

// defineIntegrityFlags adds the settings of ark serve that protect data.
func defineIntegrityFlags(f *pflag.FlagSet, c *server.Config) {
	f.IntVar(&c.MinCopies, "min-copies", masters.MaxMinCopies, "up-to-date replicas required for a write: 1 or 2, at most --copies; use the same value on all metadata servers")
	f.Var(cliutil.Func("size", func(text string) error {
		rate, err := parseScrubRate(text)
		c.ScrubRate = cmp.Or(rate, -1)
		return err
	}), "scrub-rate", fmt.Sprintf("background scrub rate per disk and second; a number without a unit is in MiB, and 0 "+
		"disables it (default: %dMiB, or enough for a weekly pass)", storage.DefaultScrubRate>>20))
	cliutil.DurationVar(f, &c.Quarantine, "quarantine", leader.DefaultQuarantine,
		"how long orphaned chunks, and chunks that a resync displaced, are kept")
}

func checkIntegrityFlags(c *server.Config) error {
	switch {
	case c.MinCopies < 1 || c.MinCopies > masters.MaxMinCopies:
		return cliutil.Usagef("--min-copies %d: give 1 or %d", c.MinCopies, masters.MaxMinCopies)
	case c.Quarantine < time.Second:
		return cliutil.Usagef("--quarantine %v: give at least 1s; gopherwood ark fsck --delete-orphans ends it early", c.Quarantine)
	}
	return nil
}

// parseScrubRate returns bytes per second. A number without a unit is in MiB.
func parseScrubRate(text string) (int64, error) {
	outOfRange := fmt.Errorf("it is out of range; use 0, or 1MiB to %dTiB", maxScrubRate>>40)
	if mib, err := strconv.ParseInt(text, 0, 64); err == nil && (mib < 0 || mib > maxScrubRate>>20) {
		return 0, outOfRange
	} else if err == nil {
		return mib << 20, nil
	}
	n, err := bytesize.ParseRate(text)
	if err == nil && n != 0 && (n < minScrubRate || n > maxScrubRate) {
		err = outOfRange
	}
	return n, err
}
