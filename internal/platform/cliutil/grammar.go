package cliutil

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"gopherwood/internal/platform/bytesize"
	"gopherwood/internal/platform/timetext"
)

// All commands declare their durations, sizes, times and server lists with this file, so that a spelling that one
// accepts works in all. TestGrammar in cmd/gopherwood checks that.

// GrammarHelp describes the spellings.
const GrammarHelp = `All commands take the same values:

  duration  500ms, 90s, 1h30m, 7d or 2w
  size      4096, 64KiB or 1.5GiB; G and Gi mean GiB, and GB is 1000 MB
  time      10m, "2 hours ago", 14:30, "2026-01-02 14:30 UTC" or RFC 3339
  point     a time, or a zxid such as 0x1f
  servers   host:port,host:port; --server and --servers are the same flag

Commands whose purpose is to delete data or take access away have --dry-run.`

// ParseDuration is time.ParseDuration with days and weeks. It leaves a negative duration for the range check to refuse.
func ParseDuration(text string) (time.Duration, error) {
	if d, err := time.ParseDuration(text); err == nil {
		return d, nil
	}
	return timetext.ParseDuration(text)
}

// DurationVar declares a flag for a duration.
func DurationVar(f *pflag.FlagSet, p *time.Duration, name string, value time.Duration, usage string) {
	*p = value
	f.Var(Duration(p), name, usage)
}

// Duration is the value of such a flag.
func Duration(p *time.Duration) pflag.Value { return (*durationValue)(p) }

type durationValue time.Duration

func (d *durationValue) Set(text string) error {
	value, err := ParseDuration(text)
	*d = durationValue(value)
	return err
}

func (d *durationValue) String() string { return time.Duration(*d).String() }

func (*durationValue) Type() string { return "duration" }

// Size is the value of a flag for a number of bytes, from Min to Max.
type Size struct {
	Bytes    *int64
	Min, Max int64
}

// Set implements pflag.Value.
func (s Size) Set(text string) error {
	n, err := strconv.ParseInt(text, 0, 64) // any spelling of an integer flag works too
	if err != nil {
		n, err = bytesize.Parse(text)
	}
	if err == nil && (n < s.Min || n > s.Max) {
		hint := ""
		if text == strconv.FormatInt(n, 10) && n > 0 && n < s.Min {
			hint = "a number and a unit, from "
		}
		err = fmt.Errorf("it is out of range; use %s%s to %s", hint, exactSize(s.Min), exactSize(s.Max))
	}
	if err == nil {
		*s.Bytes = n
	}
	return err
}

// String implements pflag.Value.
func (s Size) String() string { return exactSize(*s.Bytes) }

// Type implements pflag.Value.
func (Size) Type() string { return "size" }

// exactSize has the largest unit that needs no fraction.
func exactSize(n int64) string {
	unit := ""
	for _, next := range []string{"KiB", "MiB", "GiB", "TiB", "PiB"} {
		if n == 0 || n%1024 != 0 {
			break
		}
		n, unit = n/1024, next
	}
	return strconv.FormatInt(n, 10) + unit
}

// Time is the value of a flag for a time, where there are no zxids.
func Time(t *time.Time) pflag.Value {
	return Func("time", func(text string) (err error) {
		if *t, err = time.ParseInLocation(time.DateTime, text, time.Local); err == nil {
			return nil // also one that the local clock showed twice
		}
		*t, err = timetext.Parse(strings.TrimPrefix(text, "+"), time.Now())
		if err != nil {
			return errors.New(`use a time such as 30m, 7d, "2 hours ago", 14:30 or "2026-01-02 14:30 UTC"`)
		}
		return nil
	})
}

// Filter is the value of a flag that narrows what a command destroys. It refuses an empty text, as from an unset
// variable, which would select everything.
func Filter(p *string) pflag.Value {
	return Func("string", func(text string) error {
		if *p = text; text == "" {
			return errors.New("it is empty; to select everything, leave the flag out")
		}
		return nil
	})
}

// Func is the value of a flag that calls a function. kind names the value in the help.
func Func(kind string, set func(string) error) pflag.Value { return funcValue{kind, set} }

type funcValue struct {
	kind string
	set  func(string) error
}

func (f funcValue) Set(text string) error { return f.set(text) }

func (funcValue) String() string { return "" }

func (f funcValue) Type() string { return f.kind }

// ServersVar declares the flag for the servers to connect to. name is "server" or "servers", and the other works too.
func ServersVar(f *pflag.FlagSet, p *string, name, value, usage string) {
	f.StringVar(p, name, value, usage)
	AliasServers(f, name)
}

// AliasServers makes --server and --servers both mean the flag of that name.
func AliasServers(f *pflag.FlagSet, name string) {
	f.SetNormalizeFunc(func(_ *pflag.FlagSet, given string) pflag.NormalizedName {
		if given == "server" || given == "servers" {
			given = name
		}
		return pflag.NormalizedName(given)
	})
}

// SplitList returns the items of a comma-separated list, without the spaces around them and without empty ones.
func SplitList(text string) (items []string) {
	for item := range strings.SplitSeq(text, ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}
