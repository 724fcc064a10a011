package namespace

import (
	"cmp"
	"slices"
)

// evictionCandidate is a file that the evictor has listed.
type evictionCandidate struct {
	CachedFile
	cache Inode
}

func (v *versionRun) markCache() {
	q := Quota{Dir: v.anyDir()}
	if !v.oneIn(3) {
		q.Cache.Bytes = 1
	}
	v.did(QuotasOf(v.tree).Set(q, 1+v.r.IntN(8)), "mark a cache", q)
}

// use reads a file, which must be recorded if it is below a cache, and only then.
func (v *versionRun) use() {
	before, err := v.tree.Stat(v.descend().ID)
	if err != nil || before.Kind != File {
		return
	}
	isIt := func(e Entry) bool { return e.ID == before.ID }
	cached := false
	for q := range QuotasOf(v.tree).All { // a removed cache still has its files
		if q.Cache.Bytes != 0 && slices.ContainsFunc(v.below(q.Dir), isIt) {
			cached = true
			CountsOf(v.tree).Step(q.Dir, 1<<20)
		}
	}
	want := before
	if cached && !before.ReadOnly {
		want.Accessed, want.HasAccessed = v.now, true
		v.did(nil, "use", before.ID)
	}
	CachesOf(v.tree).Use(v.now, before.ID)
	if got := stat(v.T, v.tree, before.ID); got != want {
		v.Fatalf("a use leaves %+v, want %+v", got, want)
	}
}

func (v *versionRun) listOldest() {
	cache, limit := anyOf(v.r, CachesOf(v.tree).All()).Dir, 1+v.r.IntN(5)
	if cache == 0 {
		return
	}
	var all []CachedFile
	for _, e := range v.below(cache) {
		if a := stat(v.T, v.tree, e.ID); a.Kind != Dir && !a.ReadOnly && a.Open == 0 {
			all = append(all, CachedFile{e, max(a.Changed, a.Accessed), a.Length})
		}
	}
	slices.SortFunc(all, func(a, b CachedFile) int { return cmp.Compare(a.Used, b.Used) })
	got := CachesOf(v.tree).Oldest(v.now, cache, limit)
	v.candidates = nil
	for i, f := range got {
		if !slices.Contains(all, f) || f.Used != all[i].Used || slices.Index(got, f) != i {
			v.Fatalf("the oldest files are %v, want those of %v", got, all)
		}
		v.candidates = append(v.candidates, evictionCandidate{f, cache})
	}
	if len(got) != min(limit, len(all)) {
		v.Fatalf("the oldest %d files are %v, want those of %v", limit, got, all)
	}
}

// evict removes a file that was listed some steps ago, unless it has been moved, opened or used since.
func (v *versionRun) evict() {
	c := anyOf(v.r, v.candidates)
	if c.cache == 0 || !v.tree.Inside(c.cache, Root) {
		return
	}
	a, _ := v.tree.Stat(c.ID)
	q, _ := QuotasOf(v.tree).Of(c.cache)
	there := slices.ContainsFunc(v.below(c.cache), func(e Entry) bool {
		return e.Dir == c.Dir && e.Name == c.Name && e.ID == c.ID
	})
	want := there && q.Cache.Bytes != 0 && a.Open == 0 && max(a.Changed, a.Accessed) == c.Used
	if got := CachesOf(v.tree).MayEvict(v.now, c.cache, c.Entry, c.Used); got != want {
		v.Fatalf("MayEvict(%+v) is %v for %+v", c, got, a)
	}
	if !want {
		return
	}
	before := TrashOf(v.tree).Totals().Entries
	v.must(v.tree.Remove(v.now, c.Dir, c.Name, false), "evict", c)
	if TrashOf(v.tree).Totals().Entries != before {
		v.Fatalf("%+v has gone to the trash", c)
	}
}
