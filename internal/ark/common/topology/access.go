package topology

import (
	"cmp"
	"slices"
)

// Access is the settings that refuse certificates. Disks record them from LevelLeases on, so that restoring older
// metadata gives no access back. Each setting has its own time, because the metadata may be changed again before a disk
// returns. Its slices are immutable.
type Access struct {
	Roles     bool     `cbor:"1,keyasint,omitempty" json:"roles,omitempty"`
	RolesAtMs int64    `cbor:"2,keyasint,omitempty" json:"roles_at_ms,omitempty"`
	Denied    []Denial `cbor:"3,keyasint,omitempty" json:"denied,omitempty"`
	Cancelled []Denial `cbor:"4,keyasint,omitempty" json:"cancelled,omitempty"`
}

// Access returns the cluster's access settings.
func (f *Cluster) Access() Access {
	a := Access{Roles: f.Policy.Roles, RolesAtMs: f.Policy.RolesAtMs}
	if f.Denied != nil {
		a.Denied, a.Cancelled = f.Denied.List, f.Denied.Cancelled
	}
	return a
}

// Merge returns the later value of each setting, or for equal times the stricter one. It keeps the last MaxDenials
// cancellations.
func (a Access) Merge(b Access) Access {
	out := Access{Roles: a.Roles, RolesAtMs: a.RolesAtMs}
	if b.RolesAtMs > a.RolesAtMs || b.RolesAtMs == a.RolesAtMs && b.Roles {
		out.Roles, out.RolesAtMs = b.Roles, b.RolesAtMs
	}
	denied, deniedAt := latestOfEachKey(a.Denied, b.Denied)
	cancelled, cancelledAt := latestOfEachKey(a.Cancelled, b.Cancelled)
	out.Denied = slices.DeleteFunc(denied, func(d Denial) bool { return cancelledAt[d.Key] > d.AtMs })
	cancelled = slices.DeleteFunc(cancelled, func(d Denial) bool { return deniedAt[d.Key] >= d.AtMs })
	out.Cancelled = cancelled[max(0, len(cancelled)-MaxDenials):]
	return out
}

// Includes reports whether merging b would change nothing.
func (a Access) Includes(b Access) bool {
	before, after := a.Merge(Access{}), a.Merge(b)
	return before.Roles == after.Roles && before.RolesAtMs == after.RolesAtMs &&
		slices.Equal(before.Denied, after.Denied) && slices.Equal(before.Cancelled, after.Cancelled)
}

// LastChange returns when a key was last denied, or its denial cancelled; 0 if never.
func (a Access) LastChange(key string) int64 {
	_, at := latestOfEachKey(a.Denied, a.Cancelled)
	return at[key]
}

// latestOfEachKey returns the latest entry for each key in two lists, oldest first, and its time by key.
func latestOfEachKey(a, b []Denial) ([]Denial, map[string]int64) {
	all, at := slices.Concat(a, b), make(map[string]int64)
	slices.SortFunc(all, func(x, y Denial) int {
		return cmp.Or(cmp.Compare(x.AtMs, y.AtMs), cmp.Compare(x.Key, y.Key), cmp.Compare(x.Name, y.Name))
	})
	for _, d := range all {
		at[d.Key] = d.AtMs
	}
	all = slices.DeleteFunc(all, func(d Denial) bool { return d.AtMs < at[d.Key] })
	return slices.CompactFunc(all, func(x, y Denial) bool { return x.Key == y.Key }), at
}
