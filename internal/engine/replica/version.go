package replica

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"gopherwood/internal/platform/concurrent"
)

// SupportedVersion returns the lowest Config.Version of all members, including observers and guests.
func (r *Replica) SupportedVersion(ctx context.Context) (uint64, error) {
	if err := r.Sync(ctx); err != nil { // so that the members are the present ones
		return 0, err
	}
	for deadline := time.Now().Add(2 * r.cfg.ElectionTimeout); ; {
		members, err := ask(ctx, r, func() []MemberStatus { return r.loopStatus().Members })
		if err != nil {
			return 0, err
		}
		version, err := lowestVersion(members)
		if err == nil || time.Now().After(deadline) {
			return version, err
		}
		if !concurrent.Sleep(ctx, r.cfg.Tick) {
			return 0, errors.Join(err, ctx.Err())
		}
	}
}

func lowestVersion(members []MemberStatus) (uint64, error) {
	lowest, unknown := uint64(math.MaxUint64), []uint16(nil)
	for _, m := range members {
		lowest = min(lowest, m.Application.Version)
		if !m.Announced {
			unknown = append(unknown, m.ServerID)
		}
	}
	if len(unknown) > 0 || len(members) == 0 {
		return 0, &NotSyncedError{Servers: slices.Compact(unknown)}
	}
	return lowest, nil
}
