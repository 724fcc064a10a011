package doctor

import (
	"strings"
	"testing"

	"gopherwood/replica/admin"
)

// After a recovery there is one voter until the others have joined. That is worth waiting for, unlike an ensemble of one.
func TestRestartWithoutAQuorum(t *testing.T) {
	joining := []admin.Difference{{Server: 2, Listed: "voter"}, {Server: 1, Listed: "voter", Actual: "guest"}, {Server: 2, Listed: "voter"}}
	for name, c := range map[string]struct {
		voters      int
		Keep        []uint
		differences []admin.Difference
		level, what string
	}{
		"one voter":            {1, nil, nil, "warning", "0 of 1 voters would run"},
		"two voters":           {2, nil, nil, "warning", "1 of 2 voters would run"},
		"an observer joins":    {1, nil, []admin.Difference{{Server: 1, Listed: "observer"}}, "warning", "0 of 1 voters would run"},
		"voters join":          {1, nil, joining, "error", "servers [1 2] are listed as voters, but have no vote"},
		"they are not to stay": {1, []uint{0}, joining, "warning", "0 of 1 voters would run"},
		"three voters suffice": {3, nil, []admin.Difference{{Server: 3, Listed: "voter"}}, "", ""},
	} {
		all := healthyVoters(c.voters)
		all[0].Status.Differences = c.differences
		r := Restart{Keep: c.Keep}.examine(all)
		if found := len(r.Findings) > 0; found != (c.level != "") || found && (r.Findings[0].Level != c.level || !strings.Contains(r.Findings[0].What, c.what)) {
			t.Errorf("%s: %+v, want %s %q", name, r.Findings, c.level, c.what)
		}
	}
}
