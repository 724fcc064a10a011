package namespace

import "testing"

func TestClaimKeepsOtherSessionsFromLocking(t *testing.T) {
	const claimant, other, late = 1, 2, 3
	tree := newTree(t)
	locks, file, next := LocksOf(tree), makeFile(tree, "f"), makeFile(tree, "g")
	set := func(l Lock, want error) {
		t.Helper()
		l.End = l.Start + 1
		_, err := locks.Set(l)
		is(t, err, want)
	}
	set(Lock{ID: file, Session: claimant, Mode: Shared}, nil)
	set(Lock{ID: file, Session: other, Mode: Shared}, nil)
	is(t, locks.Claim(file, claimant), nil)
	is(t, locks.Claim(file, claimant), nil)
	is(t, locks.Claim(file, other), MappedElsewhere)

	set(Lock{ID: file, Session: claimant, Owner: 7, Start: 5, Mode: Exclusive}, nil)
	set(Lock{ID: file, Session: other, Start: 9, Mode: Shared}, MappedElsewhere)
	set(Lock{ID: file, Session: other, Flock: true, Mode: Exclusive}, nil)
	set(Lock{ID: next, Session: other, Mode: Exclusive}, nil)

	locks.CloseSession(claimant) // the other session's range keeps the claim alive, but its flock does not
	set(Lock{ID: file, Session: late, Mode: Shared}, MappedElsewhere)
	set(Lock{ID: file, Session: other, Mode: Unlocked}, nil)
	set(Lock{ID: file, Session: late, Mode: Shared}, nil)
	set(Lock{ID: file, Session: other, Mode: Shared}, MappedElsewhere) // that lock has claimed the file
	is(t, locks.Claim(file, late), nil)
}
