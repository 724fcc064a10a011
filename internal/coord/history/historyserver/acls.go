package historyserver

import (
	"cmp"
	"context"
	"fmt"
	"hash/maphash"
	"slices"
	"strings"
	"sync"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/changelog"
	"gopherwood/internal/coord/history/journal"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// pastACLs knows the ACLs that have ended within the journal, which neither the tree nor an earlier record shows. It
// is derived from the journal when a reader needs it, so writes pay nothing for it.
type pastACLs struct {
	mu       sync.Mutex // guards the rest
	ensemble string
	through  int64 // the journal has been read up to this zxid
	floor    int64 // what has ended at or before this zxid is forgotten
	breakAt  int64 // the zxid of the last gap or reset; an ACL may have ended unseen before it

	seed      maphash.Seed
	ends      map[uint64][]aclEnd // by the hash of the path, oldest first
	count     int                 // of ends and rotations
	lists     map[string][]zk.ACL // each distinct ACL once
	rotations map[zk.ID][]rotation
}

// aclEnd is an ACL that was replaced, or whose znode was deleted. A deletion is left out if the znode's own records
// tell its ACL and it had no children.
type aclEnd struct {
	zxid    int64
	czxid   int64
	acl     []zk.ACL
	deleted bool
}

// rotation says that a digest user has got another password, in an ACL that only the admins could change.
type rotation struct {
	next   zk.ID
	admins []zk.ID
}

// update reads the journal to its end. It needs mu.
func (p *pastACLs) update(ctx context.Context, j *journal.Journal, ensemble string) error {
	if p.ends == nil || p.ensemble != ensemble || j.Position().Zxid < p.through {
		p.ensemble, p.seed, p.breakAt = ensemble, maphash.MakeSeed(), 0
		p.forget(0)
	}
	for p.through < j.Position().Zxid {
		if err := p.advance(ctx, j); err != nil {
			return err
		}
		if p.count <= maxPastACLs {
			break
		}
		oldest := p.floor
		if all := j.Intervals(change.Filter{}); len(all) > 0 {
			oldest = max(oldest, all[0].After)
		}
		if oldest-p.floor < (p.through-p.floor)/4 { // too little has expired
			oldest += (p.through - oldest) / 2
		}
		p.forget(oldest)
	}
	return nil
}

// forget starts again after a zxid.
func (p *pastACLs) forget(floor int64) {
	p.floor, p.through, p.count = floor, floor, 0
	p.ends, p.lists, p.rotations = map[uint64][]aclEnd{}, map[string][]zk.ACL{}, map[zk.ID][]rotation{}
}

// advance reads until it has reached the journal's end, or holds too much.
func (p *pastACLs) advance(ctx context.Context, j *journal.Journal) error {
	mayEnd := func(op change.Op, _ string) bool { return op == change.OpSetACL || op == change.OpDelete }
	return scanChanges(ctx, j, p.through, mayEnd, p.add, func(from, through int64) bool {
		if from > p.through {
			p.breakAt = from
		}
		p.through = through
		return p.count <= maxPastACLs
	})
}

func (p *pastACLs) add(zxid int64, c *change.Change) {
	was := c.Before
	if c.Op == change.OpDelete && was.Stat.Aversion == 0 && (was.Stat.Cversion == 0 || !tree.IsRestrictive(was.ACL)) {
		return
	}
	key := fmt.Sprintf("%q", was.ACL)
	if p.lists[key] == nil {
		p.lists[key] = was.ACL
	}
	path := maphash.String(p.seed, c.Path)
	p.ends[path] = append(p.ends[path], aclEnd{zxid, was.Stat.Czxid, p.lists[key], c.Op == change.OpDelete})
	p.count += 1 + len(was.ACL)/entriesPerPastACL
	if c.Op == change.OpSetACL {
		p.addRotations(was.ACL, c.After.ACL)
	}
}

// addRotations notes the digest users who have a new password in the later of two ACLs.
func (p *pastACLs) addRotations(before, after []zk.ACL) {
	var admins []zk.ID
	for _, a := range before {
		if a.Perms&zk.PermAdmin != 0 {
			admins = append(admins, a.ID)
		}
	}
	for _, next := range after {
		if next.ID.Scheme != state.SchemeDigest || slices.ContainsFunc(before, func(a zk.ACL) bool { return a.ID == next.ID }) {
			continue
		}
		user := state.UserOf(next.ID) + ":"
		same := func(r rotation) bool { return r.next == next.ID && slices.Equal(r.admins, admins) }
		for _, old := range before {
			known := p.rotations[old.ID]
			isUser := old.ID.Scheme == state.SchemeDigest && strings.HasPrefix(old.ID.ID, user)
			if isUser && len(known) < maxRotations && !slices.ContainsFunc(known, same) {
				p.rotations[old.ID] = append(known, rotation{next.ID, admins})
				p.count++
			}
		}
	}
}

// since returns the ends of a path's ACLs from a zxid on.
func (p *pastACLs) since(path string, zxid int64) []aclEnd {
	all := p.ends[maphash.String(p.seed, path)]
	first, _ := slices.BinarySearchFunc(all, zxid, func(e aclEnd, zxid int64) int { return int(e.zxid - zxid) })
	return all[first:]
}

// withRotations returns an ACL in which later passwords have the permissions of their users' earlier ones. A rotation
// counts only if all who could have made it have access under this ACL, since anybody can choose a user's name.
func (p *pastACLs) withRotations(acl []zk.ACL) []zk.ACL {
	acl = slices.Clip(acl)
	isOutsider := func(id zk.ID) bool {
		return !slices.ContainsFunc(acl, func(a zk.ACL) bool {
			return a.ID == id && a.Perms&(zk.PermRead|zk.PermAdmin) != 0
		})
	}
	for i := 0; i < len(acl) && len(acl) < tree.MaxACLEntries+maxRotations; i++ {
		for _, r := range p.rotations[acl[i].ID] {
			next := zk.ACL{Perms: acl[i].Perms, ID: r.next}
			if !slices.Contains(acl, next) && !slices.ContainsFunc(r.admins, isOutsider) {
				acl = append(acl, next)
			}
		}
	}
	return acl
}

// scanChanges gives each the selected changes after a zxid, across gaps and resets. After each stretch it calls more
// with the stretch's bounds, and ends if that returns false.
func scanChanges(ctx context.Context, j *journal.Journal, after int64, selected func(change.Op, string) bool,
	each func(zxid int64, c *change.Change), more func(from, through int64) bool,
) error {
	var malformed error
	record := func(r changelog.Record) {
		found := false
		err := r.Paths(func(op change.Op, path string) bool {
			found = selected(op, path)
			return !found
		})
		var t change.Transaction
		if found {
			t, err = r.DecodeWith(selected, func(uint64) ([]byte, bool) { return nil, true }) // only ACLs matter
		}
		malformed = cmp.Or(malformed, err)
		for i := range t.Changes {
			each(t.Zxid, &t.Changes[i])
		}
	}
	for end := j.Position().Zxid; after < end; {
		from := after
		through, err := j.Scan(ctx, from, change.Filter{}, record) // nobody can read what precedes an eviction
		if err != nil || through <= from {                         // a gap or a reset follows, perhaps because retention has just deleted a file
			all := j.Intervals(change.Filter{})
			next := slices.IndexFunc(all, func(i change.Interval) bool { return i.After > after })
			if next < 0 || ctx.Err() != nil {
				return cmp.Or(ctx.Err(), err)
			}
			from, through = all[next].After, all[next].After
		}
		if malformed != nil || !more(from, through) {
			return malformed
		}
		after = through
	}
	return nil
}
