package backup

import (
	"slices"
	"time"

	"gopherwood/internal/ark/common/wire"
)

// generations are the periods of which the first backup is kept, and for how many of the last ones that have any.
var generations = []struct {
	period time.Duration
	count  int
}{{10 * time.Minute, 2}, {time.Hour, 3}, {24 * time.Hour, 7}}

const newest = 2 // backups that are kept in any case

// Retention sorts the backups of a store.
type Retention struct {
	// Required has the newest backup, and the last one of each earlier epoch that is still protected: a restore may
	// have begun the next epoch from an older one.
	Required []wire.StoredBackup
	Spare    []wire.StoredBackup // kept while there is room; the oldest first
	Obsolete []wire.StoredBackup
}

// Retain sorts backups, which are in the order of [Store.List]. It goes by their own times alone, so neither a wrong
// clock nor a long pause expires any. protects is called with the epoch that has followed an earlier one.
func Retain(all []wire.StoredBackup, protects func(nextEpoch uint64) bool) (r Retention) {
	wanted := make([]bool, len(all))
	for _, g := range generations {
		periodOf := func(i int) int64 { return all[i].TimeMs / g.period.Milliseconds() }
		for i, left := len(all)-1, g.count; i >= 0 && left > 0; i-- {
			if i == 0 || periodOf(i) != periodOf(i-1) {
				wanted[i], left = true, left-1
			}
		}
	}
	for i, b := range all {
		switch {
		case i == len(all)-1 || (all[i+1].Epoch != b.Epoch && protects(all[i+1].Epoch)):
			r.Required = append(r.Required, b)
		case wanted[i] || i >= len(all)-newest:
			r.Spare = append(r.Spare, b)
		default:
			r.Obsolete = append(r.Obsolete, b)
		}
	}
	return r
}

// Fit makes the oldest spare backups obsolete until the rest take no more than some bytes, or none is left.
func (r *Retention) Fit(bytes int64) {
	for len(r.Spare) > 0 && Size(r.Required)+Size(r.Spare) > bytes {
		r.Obsolete, r.Spare = append(slices.Clip(r.Obsolete), r.Spare[0]), r.Spare[1:]
	}
}

// Size returns the bytes of some backups.
func Size(all []wire.StoredBackup) (bytes int64) {
	for _, b := range all {
		bytes += b.Bytes
	}
	return bytes
}
