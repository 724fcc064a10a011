package shell

import (
	"context"
	"errors"
	"math"
	"strconv"
	"time"

	"gopherwood/client/recipe"
	"gopherwood/internal/platform/cliutil"
)

// patience is how long a contender waits for its turn.
type patience struct {
	limit time.Duration // 0: for ever
	none  bool          // it does not wait at all
}

// shortWait is a wait that may be over before the servers have answered at all.
const shortWait = time.Second

// contend calls hold within the patience. As with flock(1), what is free is taken however short the wait.
func (p patience) contend(ctx context.Context, hold func(ctx context.Context, patient bool) (*recipe.Held, error)) (*recipe.Held, error) {
	if p.limit <= 0 {
		return hold(ctx, !p.none)
	}
	limited, cancel := context.WithTimeout(ctx, p.limit)
	defer cancel()
	if p.limit < shortWait {
		first, cancel := context.WithTimeout(ctx, shortWait)
		defer cancel()
		if held, err := hold(first, false); p.none || !errors.Is(err, recipe.ErrHeld) {
			return held, err
		}
	}
	return hold(limited, !p.none)
}

// waitFlag sets a patience from a duration, or from a number of seconds as flock(1) takes it.
type waitFlag struct {
	*patience
	zeroFails bool // a plain 0 means not to wait, as in flock(1)
}

// Set implements pflag.Value.
func (f waitFlag) Set(text string) error {
	seconds, err := strconv.ParseFloat(text, 64)
	if err == nil && seconds >= 0 && seconds < math.MaxInt64/float64(time.Second) {
		f.limit = time.Duration(math.Ceil(seconds * float64(time.Second)))
		f.none = f.none || f.zeroFails && seconds == 0
		return nil
	}
	if f.limit, err = cliutil.ParseDuration(text); err != nil {
		return errors.New("expected seconds, such as 1.5, or a duration, such as 2m")
	}
	return nil
}

// String implements pflag.Value.
func (f waitFlag) String() string {
	if f.patience == nil || f.limit == 0 {
		return "0"
	}
	return f.limit.String()
}

// Type implements pflag.Value.
func (waitFlag) Type() string { return "duration" }
