package arkcmd

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"gopherwood/internal/ark/topology"
)

var (
	sizeSyntax = regexp.MustCompile(`^(-?[0-9]+(?:\.[0-9]+)?) ?([A-Za-z]*)$`)
	// sizeUnits has no "Mb" or "Gb", which may mean bits.
	sizeUnits = map[string]float64{
		"B": 1, "KB": 1e3, "MB": 1e6, "GB": 1e9, "TB": 1e12,
		"K": 1 << 10, "M": 1 << 20, "G": 1 << 30, "T": 1 << 40,
		"KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30, "TiB": 1 << 40,
	}
)

// parseSize returns the bytes of a number with a unit, which may be negative or infinite.
func parseSize(text string) (float64, error) {
	parts := sizeSyntax.FindStringSubmatch(text)
	if parts == nil || sizeUnits[parts[2]] == 0 {
		return 0, errors.New("use a number and a unit, such as 100MiB, 1.5GiB or 200MB")
	}
	n, _ := strconv.ParseFloat(parts[1], 64) // one that is too large is infinite
	return n * sizeUnits[parts[2]], nil
}

// parseMoveRate returns bytes per second. It needs a unit, because --scrub-rate counts in MiB and JSON in bytes.
func parseMoveRate(text string) (rate int64, auto bool, err error) {
	if text == "auto" {
		return 0, true, nil
	}
	n, err := parseSize(strings.TrimSuffix(text, "/s"))
	if err == nil && (n < topology.MinMoveRate || n > topology.MaxMoveRate) {
		err = fmt.Errorf("it is out of range; use %dKiB to %dTiB", topology.MinMoveRate>>10, topology.MaxMoveRate>>40)
	}
	return int64(n), false, err
}

// parseInlineSize returns bytes, for which it needs no unit.
func parseInlineSize(text string) (size *int64, auto bool, err error) {
	if text == "auto" {
		return nil, true, nil
	}
	if strings.Trim(text, "0123456789") == "" {
		text += "B"
	}
	n, err := parseSize(text)
	if err != nil || n < 0 || n > topology.MaxInline {
		return nil, false, fmt.Errorf(`use a size from 0 to %dKiB, such as 4KiB, or "auto"`, topology.MaxInline>>10)
	}
	return new(int64(n)), false, nil
}
