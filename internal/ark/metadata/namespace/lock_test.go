package namespace

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// lockBytes is the length of the files in lockModel. The last byte stands for all that follow.
const lockBytes = 12

// lockModel has the mode of each byte for each owner: a Lock without a range and a mode.
type lockModel map[Lock][lockBytes]LockMode

func ownerOf(l Lock) Lock { return Lock{ID: l.ID, Flock: l.Flock, Session: l.Session, Owner: l.Owner} }

func (m lockModel) blocks(other, want Lock) bool {
	if other == ownerOf(want) || other.ID != want.ID || other.Flock != want.Flock || want.Mode == Unlocked {
		return false
	}
	modes := m[other]
	held := modes[want.Start:min(want.End, lockBytes)]
	return slices.Contains(held, Exclusive) || want.Mode == Exclusive && slices.Contains(held, Shared)
}

func (m lockModel) set(want Lock) (holds bool, err error) {
	for other := range m {
		if m.blocks(other, want) {
			err = Locked
		}
	}
	modes := m[ownerOf(want)]
	for i := want.Start; err == nil && i < min(want.End, lockBytes); i++ {
		modes[i] = want.Mode
	}
	m[ownerOf(want)] = modes
	return modes != [lockBytes]LockMode{}, err
}

// ranges returns the fewest locks that have the model's modes.
func (m lockModel) ranges() map[Lock]bool {
	all := map[Lock]bool{}
	for l, modes := range m {
		for start, end := 0, 1; start < lockBytes; start, end = end, end+1 {
			for end < lockBytes && modes[end] == modes[start] {
				end++
			}
			if l.Start, l.End, l.Mode = int64(start), int64(end), modes[start]; end == lockBytes {
				l.End = math.MaxInt64
			}
			if l.Mode != Unlocked {
				all[l] = true
			}
		}
	}
	return all
}

func randomLock(r *rand.Rand) Lock {
	l := Lock{ID: Inode(2 + r.IntN(2)), Flock: r.IntN(4) == 0, Session: Session(1 + r.IntN(2)), Owner: r.Uint64N(2), Mode: LockMode(r.IntN(3))}
	l.Start = r.Int64N(lockBytes)
	if l.End = l.Start + 1 + r.Int64N(5); l.End >= lockBytes {
		l.End = math.MaxInt64
	}
	return l
}

func TestLocksModel(t *testing.T) {
	for seed := range uint64(5) {
		r, tree, m := rand.New(rand.NewPCG(seed, 0)), newTree(t), lockModel{}
		for step := range 400 {
			want := randomLock(r)
			switch r.IntN(40) {
			case 0:
				LocksOf(tree).CloseSession(want.Session)
				for o := range m {
					if o.Session == want.Session {
						delete(m, o)
					}
				}
			case 1:
				tree = rebuilt(t, tree)
			case 2, 3:
				saveOrReopen(t, r, tree)
			default:
				conflict := LocksOf(tree).Conflict(want)
				if conflict != nil && (!m.ranges()[*conflict] || !m.blocks(ownerOf(*conflict), want)) {
					t.Fatalf("seed %d, step %d: %+v does not conflict with %+v", seed, step, conflict, want)
				}
				holds, err := LocksOf(tree).Set(want)
				if wantHolds, wantErr := m.set(want); holds != wantHolds || err != wantErr || (conflict != nil) != (err != nil) {
					t.Fatalf("seed %d, step %d: %+v: %v, %v, conflict %+v; want %v, %v", seed, step, want, holds, err, conflict, wantHolds, wantErr)
				}
			}
			got, all := tree.locks.Items(), m.ranges()
			if len(got) != len(all) || slices.ContainsFunc(got, func(l Lock) bool { return !all[l] }) {
				t.Fatalf("seed %d, step %d: after %+v the locks are\n%+v\nwant\n%+v", seed, step, want, got, all)
			}
		}
	}
}

func TestLockLimit(t *testing.T) {
	tree := newTree(t)
	for i := range int64(MaxLocks) {
		tree.locks.Load(Lock{ID: 2, Start: 4 * i, End: 4*i + 3, Mode: Shared})
	}
	for _, tt := range []struct {
		lock Lock
		want error
	}{
		{Lock{ID: 2, Owner: 1, End: 1, Mode: Shared}, TooMany},
		{Lock{ID: 3, End: 1, Mode: Shared}, nil},
		{Lock{ID: 2, Start: 1, End: 2}, nil}, // an unlock, although it splits a range
	} {
		if _, err := LocksOf(tree).Set(tt.lock); err != tt.want {
			t.Errorf("%+v: %v, want %v", tt.lock, err, tt.want)
		}
	}
}

// Each owner has a planted lock that overlaps its others, which only a scan would meet.
func TestLocksReadOnlyTheirNeighbors(t *testing.T) {
	tree := newTree(t)
	for owner := range uint64(3) {
		for i := range int64(100) {
			start := 10*i + 2*int64(owner)
			tree.locks.Set(Lock{ID: 2, Owner: owner, Start: start, End: start + 1, Mode: Exclusive})
		}
		tree.locks.Set(Lock{ID: 2, Owner: owner, Start: 1, End: 899, Mode: Exclusive})
	}
	before := tree.locks.Len()
	if _, err := LocksOf(tree).Set(Lock{ID: 2, Owner: 1, Start: 507, End: 508, Mode: Exclusive}); err != nil {
		t.Errorf("it has read another owner's distant lock: %v", err)
	}
	if tree.locks.Len() != before+1 {
		t.Error("it has merged with a distant lock of its own")
	}
	found := LocksOf(tree).Conflict(Lock{ID: 2, Owner: 1, Start: 504, End: 505, Mode: Shared})
	if found == nil || found.Start != 504 {
		t.Errorf("the conflict is %+v", found)
	}
}
