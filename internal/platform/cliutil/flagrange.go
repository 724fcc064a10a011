package cliutil

import (
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/pflag"
)

// rangeAnnotation marks a flag with its minimum and, if it has one, its maximum.
const rangeAnnotation = "gopherwood_range"

// Range declares the values that a flag accepts. CheckRanges enforces it.
func Range[T int | time.Duration](f *pflag.FlagSet, name string, low, high T) {
	annotate(f, name, rangeAnnotation, fmt.Sprint(low), fmt.Sprint(high))
}

// AtLeast is Range without a maximum.
func AtLeast[T int | time.Duration](f *pflag.FlagSet, name string, low T) {
	annotate(f, name, rangeAnnotation, fmt.Sprint(low))
}

// HasRange reports whether Range or AtLeast was called for a flag.
func HasRange(f *pflag.Flag) bool { return f.Annotations[rangeAnnotation] != nil }

// CheckRanges returns a usage error for a flag that was set to a value outside its range.
func CheckRanges(flags *pflag.FlagSet) (err error) {
	flags.Visit(func(f *pflag.Flag) {
		if err == nil && HasRange(f) {
			err = checkRange(f)
		}
	})
	return err
}

func checkRange(f *pflag.Flag) error {
	values, bounds := []string{f.Value.String()}, f.Annotations[rangeAnnotation]
	if list, ok := f.Value.(pflag.SliceValue); ok {
		values = list.GetSlice()
	}
	for _, value := range values {
		n := magnitude(value)
		switch {
		case len(bounds) == 1 && n < magnitude(bounds[0]):
			return Usagef("--%s %s is out of range; use %s or more", f.Name, value, bounds[0])
		case len(bounds) == 2 && !(n >= magnitude(bounds[0]) && n <= magnitude(bounds[1])): // NaN is outside
			return Usagef("--%s %s is out of range; use %s to %s", f.Name, value, bounds[0], bounds[1])
		}
	}
	return nil
}

// magnitude is the value of a formatted number or duration.
func magnitude(text string) float64 {
	if d, err := time.ParseDuration(text); err == nil {
		return float64(d)
	}
	n, _ := strconv.ParseFloat(text, 64) // the flag has parsed it
	return n
}
