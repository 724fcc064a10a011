package tree

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"

	"gopherwood/internal/platform/fields"
	hosts "gopherwood/internal/platform/member" // member is a function here
	"gopherwood/zk"
)

// ZooKeeper can hand over the right to commit by a change of its own members: from one transaction on only this ensemble's servers
// vote there. For that to be committed, they have to say that they have it; and who has said so may find nobody left who knows
// whether it was committed. So it is in the log before:
//
//	KindJoin      the servers are about to join; or it is given up
//	KindPropose   a transaction that ZooKeeper may commit: the change of members, and those with it in the history of a leader that
//	              finds it
//	KindElect     the change was committed: what was proposed is done, and nobody commits anything at ZooKeeper any more
//	KindPromise   one of the old voters has accepted the epoch that begins with that, so it follows no older one
//
// With the promises of a majority of the old voters no other leader can have a majority, whatever they know of the change; then
// this ensemble has the say, as after a KindLead. Until then clients wait. A link to a leader of ZooKeeper's that has established
// itself without the change ends the doubt the other way.
type propose struct {
	zxid    int64
	command []byte // a KindImport
	change  bool   // it is the change of members
}

const (
	// maxProposed is more than ZooKeeper has under way at a time (globalOutstandingLimit).
	maxProposed = 1 << 16
	maxPromises = 1 << 8
)

// HandsOver says whether a transaction makes voters of servers that none of lines is. Only for this ensemble anybody does that.
func (in *Txn) HandsOver(lines hosts.Lines) bool {
	if in.Type != zk.OpReconfig || in.Err != zk.OK || len(in.Ops) != 1 {
		return false
	}
	now, _ := hosts.ParseConfig(string(in.Ops[0].Data))
	return lines.ReplacedBy(now)
}

// isOther says whether a list of members has none of the voters of another.
func isOther(config, than string) bool {
	old, _ := hosts.ParseConfig(than) // both were written by an ensemble
	now, _ := hosts.ParseConfig(config)
	return old.ReplacedBy(now)
}

func newPropose(command []byte, source string) (propose, error) {
	var c Command
	if err := c.Decode(command); err != nil {
		return propose{}, err
	}
	if c.Kind != KindImport {
		return propose{}, fmt.Errorf("a command of kind %d, which is not a transaction", c.Kind)
	}
	lines, _ := hosts.ParseConfig(source) // it was written here
	return propose{c.Txn.Zxid, command, c.Txn.HandsOver(lines)}, nil
}

// joinDigest is the part of the digest that is about the change of members; nothing without one.
func (f *following) joinDigest() uint64 {
	if !f.joining && !f.elected && len(f.proposed) == 0 && len(f.promised) == 0 && f.handed == 0 {
		return 0
	}
	d := digester(digestJoin).add(uint64(f.handed)).add(uint64(f.heir))
	d = d.add(2 - fields.Flag[uint64](f.joining, 1)).add(2 - fields.Flag[uint64](f.elected, 1))
	for i := range f.proposed {
		d = d.add(xxhash.Sum64(f.proposed[i].command))
	}
	return uint64(d.add(xxhash.Sum64(f.promised)))
}

// join begins, or gives up; what was proposed stays in doubt until a link shows that it never was.
func (t *Tree) join(x *txn, c *Command) {
	f := t.follows
	if f == nil || f.returned || f.elected || f.wrong != 0 || c.Term != x.env.Term || c.Offset == 0 && len(f.proposed) > 0 {
		x.r.Code = zk.ErrBadArguments
		return
	}
	f.joining = c.Offset != 0
}

// propose keeps a transaction behind the one before it, in the place of what was proposed behind that. It is refused until all that
// comes first in its epoch is here. That earlier epochs are complete is for the sender to check.
func (t *Tree) propose(x *txn, c *Command) {
	f := t.follows
	if f == nil || !f.joining || f.elected || f.wrong != 0 {
		x.r.Code = zk.ErrBadArguments
		return
	}
	keep := slices.IndexFunc(f.proposed, func(p propose) bool { return p.zxid > int64(c.Offset) })
	if keep < 0 {
		keep = len(f.proposed)
	}
	if len(c.Data) == 0 {
		f.proposed = f.proposed[:keep:keep]
		return
	}
	p, err := newPropose(bytes.Clone(c.Data), f.source)
	last := t.zxid
	if keep > 0 {
		last = f.proposed[keep-1].zxid
	}
	switch {
	case err != nil || keep == maxProposed:
		x.r.Code = zk.ErrMarshalling
	case p.zxid <= t.zxid || keep < len(f.proposed) && f.proposed[keep].zxid == p.zxid: // another server was faster
	case !follows(last, p.zxid):
		x.r.Code = zk.ErrBadVersion
	default:
		f.proposed = append(f.proposed[:keep:keep], p)
	}
}

// dropProposed forgets what was proposed: a leader of a later epoch has established itself, and all that it has is here.
func (f *following) dropProposed(epoch int64) {
	if len(f.proposed) > 0 && epoch > f.proposed[0].zxid>>32 {
		f.proposed, f.joining = nil, false
	}
}

// refusesSnapshot reports whether what is proposed keeps a snapshot of ZooKeeper's from replacing the state. The
// membership change does, because a snapshot does not show whether it was committed. Other transactions are in the
// snapshot, follow it, or were never committed.
func (f *following) refusesSnapshot() bool {
	return slices.ContainsFunc(f.proposed, func(p propose) bool { return p.change })
}

// elect is told that the change of members was committed.
func (t *Tree) elect(x *txn, c *Command) {
	f := t.follows
	if f == nil || f.elected || f.wrong != 0 || !slices.ContainsFunc(f.proposed, func(p propose) bool { return p.change && p.zxid == int64(c.Offset) }) {
		x.r.Code = zk.ErrBadArguments
		return
	}
	x.r.Elects = true
}

// NextProposed carries out the next transaction that was proposed, after a command with Result.Elects; false: there is none, and
// nobody commits anything at ZooKeeper any more. It has to be called until then, with the command's Env, before the next Apply.
func (t *Tree) NextProposed(env Env, c *Command, r *Result) bool {
	f := t.follows
	for len(f.proposed) > 0 {
		p := f.proposed[0]
		f.proposed = f.proposed[1:]
		if p.zxid <= t.zxid {
			continue
		}
		t.Apply(env, c.decodeKept(p.command), r)
		return true
	}
	if f.wrong == 0 {
		f.joining, f.elected = false, true
		t.setStandby(&standby{source: f.source, config: string(t.data(t.nodes.at(t.find(configPath))))})
		t.beginEpoch(f.epoch)
	}
	return false
}

// promise counts an old voter, and ends the following with a majority of them.
func (t *Tree) promise(x *txn, c *Command) {
	f := t.follows
	if f == nil || !f.elected {
		return
	}
	lines, _ := hosts.ParseConfig(f.source) // it was written here
	if l, there := lines[uint64(c.Via)]; there && !l.Observer && !slices.Contains(f.promised, c.Via) {
		f.promised = append(slices.Clone(f.promised), c.Via)
		slices.Sort(f.promised)
	}
	voters, promised := lines.Voters(), 0
	for _, l := range voters {
		if slices.Contains(f.promised, uint8(l.ID)) {
			promised++
		}
	}
	if 2*promised > len(voters) {
		t.takeLead(x)
	}
}
