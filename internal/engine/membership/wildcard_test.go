package membership

import "testing"

// Server 1 has a wildcard in its own line, so only server 2 has an edit to show. Server 3 began with an empty disk.
func TestOneEditCountsIfAllVotersAgree(t *testing.T) {
	members := List{1: {Role: Voter}, 2: {Role: Voter}, 3: {Role: Voter}}
	at := func(addr string) List { return List{1: {Voter, addr}} }
	for name, c := range map[string]struct {
		third List
		want  string
	}{"agrees": {at("new:1"), "new:1"}, "disagrees": {at("old:1"), ""}, "is down": {nil, ""}} {
		reports := map[uint16]Report{
			1: {List: at("0.0.0.0:1")}, 2: {List: at("new:1"), Moved: []uint16{1}}, 3: {List: c.third},
		}
		if got := agreedAddr(1, members, reports); got != c.want {
			t.Errorf("the third %s: %q, want %q", name, got, c.want)
		}
	}
}
