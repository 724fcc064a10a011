// Package poll lets a test wait for a condition instead of sleeping. It works in real time and in a synctest bubble.
//
// Timeouts only guard against a hang. On a slow machine, set GOPHERWOOD_TEST_TIMEOUT_SCALE to a positive number that
// multiplies them. A test of how fast the product is measures the elapsed time itself.
package poll

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"strconv"
	"time"
)

const scaleVariable = "GOPHERWOOD_TEST_TIMEOUT_SCALE"

// TB is the part of testing.TB that this package uses.
type TB interface {
	Helper()
	Fatal(args ...any)
}

// Options say how long and how often to poll. The zero value has the defaults.
type Options struct {
	// Timeout is how long to wait, before scaling. The default is one minute.
	Timeout time.Duration
	// Interval is the pause between two checks. By default it doubles from 1 ms up to 50 ms.
	Interval time.Duration
}

// Until waits until holds returns true, and fails the test on timeout. what describes the condition.
func Until(t TB, what string, holds func() bool) {
	t.Helper()
	Options{}.Until(t, what, holds)
}

// NoError waits until check returns nil, and fails the test with the last error on timeout.
func NoError(t TB, what string, check func() error) {
	t.Helper()
	Options{}.NoError(t, what, check)
}

// Until is like the function [Until], with these options.
func (o Options) Until(t TB, what string, holds func() bool) {
	t.Helper()
	o.NoError(t, what, func() error { return Expect(holds(), "the condition is still false") })
}

// NoError is like the function [NoError], with these options.
func (o Options) NoError(t TB, what string, check func() error) {
	t.Helper()
	if err := o.Wait(what, check); err != nil {
		t.Fatal(err)
	}
}

// Wait calls check, in the caller's goroutine, until it returns nil. On timeout it returns an error that wraps the last
// one. Only a check that began after the deadline counts as the last, so a process that was paused gets another try.
func (o Options) Wait(what string, check func() error) error {
	timeout := Scale(cmp.Or(o.Timeout, defaultTimeout))
	start := time.Now()
	for backoff := minInterval; ; backoff = min(2*backoff, maxInterval) {
		expired := time.Since(start) >= timeout
		err := check()
		if err == nil {
			return nil
		}
		if expired {
			return fmt.Errorf("timed out after %v waiting for %q: %w", timeout, what, err)
		}
		time.Sleep(cmp.Or(o.Interval, backoff))
	}
}

// Expect returns nil if ok, and otherwise an error that describes the current state. It is for the end of a check.
func Expect(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}

// Timeout returns the default timeout, scaled, for a context, select or socket deadline that guards against a hang.
func Timeout() time.Duration { return Scale(defaultTimeout) }

// Scale multiplies d by GOPHERWOOD_TEST_TIMEOUT_SCALE. It panics if that is set to anything but a positive number.
func Scale(d time.Duration) time.Duration {
	text := cmp.Or(os.Getenv(scaleVariable), "1")
	factor, err := strconv.ParseFloat(text, 64)
	if err != nil || factor <= 0 || math.IsNaN(factor) || math.IsInf(factor, 0) {
		panic(fmt.Sprintf("%s=%q: set it to a positive number, such as 3 or 0.5", scaleVariable, text))
	}
	return time.Duration(min(float64(d)*factor, float64(maxTimeout)))
}
