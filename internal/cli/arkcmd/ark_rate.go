package arkcmd

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"gopherwood/internal/ark/topology"
)

// moveRate is a flag in bytes per second. It needs a unit, because --scrub-rate counts in MiB and JSON in bytes.
type moveRate int64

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

// Set implements pflag.Value.
func (r *moveRate) Set(text string) error {
	n, err := parseSize(strings.TrimSuffix(text, "/s"))
	if err != nil {
		return err
	}
	if n < topology.MinMoveRate || n > topology.MaxMoveRate {
		return fmt.Errorf("it is out of range; use %dKiB to %dTiB", topology.MinMoveRate>>10, topology.MaxMoveRate>>40)
	}
	*r = moveRate(n)
	return nil
}

// String implements pflag.Value.
func (r *moveRate) String() string {
	if *r == 0 {
		return ""
	}
	return strings.ReplaceAll(bytesOf(uint64(*r)), " ", "")
}

// Type implements pflag.Value.
func (*moveRate) Type() string { return "size" }
