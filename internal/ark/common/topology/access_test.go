package topology

import (
	"reflect"
	"testing"
)

func TestMergeOfAccessTakesTheLaterValue(t *testing.T) {
	at := func(ms int64) []Denial { return []Denial{{Key: "k", AtMs: ms}} }
	for name, c := range map[string]struct{ loses, wins Access }{
		"denied":           {Access{}, Access{Denied: at(1)}},
		"cancelled":        {Access{Denied: at(1)}, Access{Cancelled: at(2)}},
		"denied again":     {Access{Cancelled: at(2)}, Access{Denied: at(3)}},
		"denied twice":     {Access{Denied: at(1)}, Access{Denied: at(3)}},
		"at the same time": {Access{Cancelled: at(2)}, Access{Denied: at(2)}},
		"roles on":         {Access{}, Access{Roles: true}},
		"roles off":        {Access{Roles: true, RolesAtMs: 1}, Access{RolesAtMs: 2}},
	} {
		for _, got := range []Access{c.loses.Merge(c.wins), c.wins.Merge(c.loses)} {
			got.Denied, got.Cancelled = append([]Denial(nil), got.Denied...), append([]Denial(nil), got.Cancelled...)
			if !reflect.DeepEqual(got, c.wins) {
				t.Errorf("%s: %+v, want %+v", name, got, c.wins)
			}
		}
		if !c.wins.Includes(c.loses) || c.loses.Includes(c.wins) {
			t.Errorf("%s: Includes disagrees", name)
		}
	}
}
