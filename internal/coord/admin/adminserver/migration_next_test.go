package adminserver

import (
	"strings"
	"testing"
)

// TestNext: whoever has done a step is told the next one, and not that one again.
func TestNext(t *testing.T) {
	for _, tt := range []struct {
		status    Migration
		want, not string
	}{
		{Migration{State: "none"}, "--follow", "switch"},
		{Migration{State: "following", Leads: true, Follows: true}, "migrate switch", "finish"},
		{Migration{State: "leading", MayFollow: true, Standby: make([]Standby, 3)}, "migrate finish", "--by-files"},
		{Migration{State: "leading"}, "remove follow", "migrate finish"},
	} {
		if got := tt.status.Next(); !strings.Contains(got, tt.want) || strings.Contains(got, tt.not) {
			t.Errorf("%s: %s; want %q and not %q", tt.status.State, got, tt.want, tt.not)
		}
	}
}
