package unixmode

import "testing"

func TestOnlyOneClassOfAModeApplies(t *testing.T) {
	const owner, group = 10, 20
	for _, c := range []struct {
		name       string
		user       User
		need, mode uint32
		want       bool
	}{
		{"root", User{}, Read | Write, 0, true},
		{"owner", User{UID: owner}, Read | Write, 0o600, true},
		{"owner, in the group", User{UID: owner, GID: group}, Read, 0o077, false},
		{"primary group", User{UID: 11, GID: group}, Write, 0o020, true},
		{"supplementary group", User{UID: 11, Groups: []uint32{5, group}}, Search, 0o010, true},
		{"group, with less than others", User{UID: 11, GID: group}, Read, 0o707, false},
		{"other", User{UID: 11}, Read, 0o004, true},
		{"one of two permissions", User{UID: 11}, Write | Search, 0o772, false},
	} {
		if got := c.user.May(c.need, c.mode, owner, group); got != c.want {
			t.Errorf("%s: May(%o) with mode %03o = %v", c.name, c.need, c.mode, got)
		}
	}
}
