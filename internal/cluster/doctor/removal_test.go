package doctor

import (
	"fmt"
	"strings"
	"testing"

	numbers "gopherwood/internal/platform/member"
	"gopherwood/replica/admin"
)

func TestPredictRemoval(t *testing.T) {
	for _, c := range []struct {
		members string // of servers 0, 1, …: a voter that is up or down, an observer, or a guest
		remove  uint64
		want    string
	}{
		{"up up up", 0, "&{0 voter [1 2] 2 2}"},
		{"up up down", 2, "&{2 voter [0 1] 2 2}"},
		{"up up down", 1, "servers [2] are not connected"},
		{"up up up up down", 1, "&{1 voter [0 2 3 4] 3 3}"},
		{"up observer", 1, "&{1 observer [0] 1 1}"},
		{"up observer", 0, "at least one voter"},
		{"up guest", 1, "server 1 is not a member"},
	} {
		s := &admin.Status{Leads: true}
		for i, kind := range strings.Fields(c.members) {
			m := admin.Member{Server: numbers.Inside(uint64(i)), Kind: kind, Active: kind != "down"}
			if kind == "up" || kind == "down" {
				m.Kind = "voter"
			}
			s.Members = append(s.Members, m)
		}
		if got := fmt.Sprintln(PredictRemoval(s, numbers.Inside(c.remove))); !strings.Contains(got, c.want) {
			t.Errorf("%s without %d: %s, want %s", c.members, c.remove, got, c.want)
		}
	}
}
