package replica

import (
	"context"
	"math"
	"slices"
)

// SupportedVersion returns the lowest Config.Version of all members, including observers and guests.
func (r *Replica) SupportedVersion(ctx context.Context) (uint64, error) {
	if err := r.Sync(ctx); err != nil { // so that the members are the present ones
		return 0, err
	}
	return retry(ctx, r, 2*r.cfg.ElectionTimeout, r.cfg.Tick, func() attempt[uint64] {
		version, err := lowestVersion(r.loopStatus().Members)
		return attempt[uint64]{value: version, err: err, mayPass: err != nil}
	})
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
