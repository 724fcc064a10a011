package arkcmd

import (
	"fmt"
	"strconv"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/platform/bytesize"
)

// parseMoveRate returns bytes per second. It needs a unit, because --scrub-rate counts in MiB and JSON in bytes.
func parseMoveRate(text string) (rate int64, auto bool, err error) {
	if text == "auto" {
		return 0, true, nil
	}
	n, err := bytesize.ParseRate(text)
	if err == nil && (n < topology.MinMoveRate || n > topology.MaxMoveRate) {
		err = fmt.Errorf("it is out of range; use %dKiB to %dTiB", topology.MinMoveRate>>10, topology.MaxMoveRate>>40)
	}
	return n, false, err
}

// parseInlineSize returns bytes.
func parseInlineSize(text string) (size *int64, auto bool, err error) {
	if text == "auto" {
		return nil, true, nil
	}
	n, err := bytesize.Parse(text)
	if err == nil && n > topology.MaxInline {
		err = fmt.Errorf(`it is out of range; use 0 to %dKiB, or "auto"`, topology.MaxInline>>10)
	}
	return &n, false, err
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
