package namespace

import (
	"bytes"
	"slices"
	"testing"

	"gopherwood/internal/ark/common/codec"
)

var rootLease, rootSubtree = Lease{Dir: Root}, Lease{Dir: Root, Subtree: true}

func grants(t *testing.T, ls Leases, now int64, s Session, wanted []Lease, want ...Lease) {
	t.Helper()
	if got := ls.Grant(now, s, wanted); !slices.Equal(got, want) {
		t.Fatalf("at %d, session %d is granted %v, want %v", now, s, got, want)
	}
}

func holds(t *testing.T, ls Leases, s Session, wantRecalled bool, want ...Lease) {
	t.Helper()
	if got, recalled := ls.Of(s); !slices.Equal(got, want) || recalled != wantRecalled {
		t.Fatalf("session %d holds %v, and has a recall: %v; want %v, %v", s, got, recalled, want, wantRecalled)
	}
}

func TestOnlyDirectoriesAreLeased(t *testing.T) {
	tree := newTree(t)
	ls, file := LeasesOf(tree), makeFile(tree, "f")
	grants(t, ls, 1, 1, []Lease{{Dir: file}, rootLease, {Dir: file + 1}, rootSubtree}, rootLease, rootSubtree)
	grants(t, ls, 1, 2, []Lease{rootSubtree}, rootSubtree)
	ls.ReleaseAll(1, 1)
	holds(t, ls, 1, false)
	holds(t, ls, 2, false, rootSubtree)
	ls.Release(1, 2, rootSubtree)
	if ls.Held() || tree.leases.Len() != 0 {
		t.Errorf("all leases are released, and there are %v", tree.leases.Items())
	}
}

func TestLeasesOfASessionAreLimited(t *testing.T) {
	tree := newTree(t)
	ls, dir := LeasesOf(tree), Root
	var all []Lease
	for range MaxSessionLeases + 1 {
		dir = makeDir(tree, dir, "d")
		all = append(all, Lease{Dir: dir})
	}
	last := all[MaxSessionLeases:]
	grants(t, ls, 1, 1, all, all[:MaxSessionLeases]...)
	grants(t, ls, 1, 1, last)
	grants(t, ls, 1, 2, last, last...)
	ls.Release(1, 1, all[0])
	grants(t, ls, 1, 1, last, last...)
}

func TestRecalledLeaseIsNotGrantedForAWhile(t *testing.T) {
	const recalledAt, releasedAt, contention = 10_000, 11_000, LeaseContentionMs
	ls := LeasesOf(newTree(t))
	grants(t, ls, 1, 1, []Lease{rootLease}, rootLease)
	ls.Recall(recalledAt, rootLease, 0)
	grants(t, ls, recalledAt, 1, []Lease{rootSubtree}) // it has a recall to answer
	grants(t, ls, recalledAt, 2, []Lease{rootLease, rootSubtree}, rootSubtree)
	ls.Release(releasedAt, 1, rootLease)
	ls.Expire(releasedAt + contention - 1)
	grants(t, ls, releasedAt+contention-1, 1, []Lease{rootLease})
	grants(t, ls, releasedAt+contention, 1, []Lease{rootLease}, rootLease)
	grants(t, ls, releasedAt-contention, 3, []Lease{rootLease}, rootLease) // the clock was set back
	ls.Expire(releasedAt + contention)
	if marks := ls.records(0); len(marks) > 0 {
		t.Errorf("expired marks are kept: %v", marks)
	}
}

func TestRevocationNeedsThePendingRecall(t *testing.T) {
	ls, both := LeasesOf(newTree(t)), []Lease{rootLease, rootSubtree}
	grants(t, ls, 1, 1, both, both...)
	grants(t, ls, 1, 2, both, both...)
	first := ls.Recall(1, rootLease, 2)
	if again := ls.Recall(1, rootLease, 2); len(first) != 1 || !slices.Equal(again, first) {
		t.Fatalf("the recalls are %v, and then %v", first, again)
	}
	ls.Release(1, 1, rootLease)
	const later = 1 + LeaseContentionMs
	grants(t, ls, later, 1, []Lease{rootLease}, rootLease)
	ls.Revoke(later, first[0])
	holds(t, ls, 1, false, both...)

	second := ls.Recall(later, rootLease, 2)
	ls.Revoke(later, first[0])
	holds(t, ls, 1, true, rootSubtree)
	ls.Revoke(later, second[0])
	holds(t, ls, 1, false)
	holds(t, ls, 2, false, both...)
}

func TestLeasesSurviveADump(t *testing.T) {
	tree := newTree(t)
	ls := LeasesOf(tree)
	dir := makeDir(tree, makeDir(tree, Root, "a"), "b")
	grants(t, ls, 1, 1, []Lease{rootLease}, rootLease)
	grants(t, ls, 1, 2, []Lease{rootSubtree}, rootSubtree)
	before := ls.Recall(1, rootLease, 0)

	loaded, err := LoadDump(newTree(t).store.DB(), codec.NewReader(bytes.NewReader(dump(t, tree))))
	is(t, err, nil)
	ls = LeasesOf(released(t, loaded))
	if again := ls.Recall(1, rootLease, 2); !slices.Equal(again, before) {
		t.Errorf("the recalls are %v, want %v", again, before)
	}
	after := ls.RecallSubtrees(1, dir, 0)
	if len(after) != 1 || after[0].Session != 2 || after[0].Recall <= before[0].Recall {
		t.Errorf("the recalls are %v, after %v", after, before)
	}
	ls.ReleaseAll(1, 1)
	ls.ReleaseAll(1, 2)
	if ls.Held() {
		t.Error("a mark counts as a lease")
	}
}
