package tree

import (
	"github.com/cespare/xxhash/v2"

	"gopherwood/internal/platform/fields"
	"gopherwood/zk"
)

// While a ZooKeeper ensemble has the say, the state is a copy of its, to the letter:
//
//	KindFollow   what is staged becomes the state; or only a new link to ZooKeeper begins
//	KindImport   the next transaction of ZooKeeper's
//	KindAnswer   ZooKeeper's answer to what has no transaction
//	KindLead     ZooKeeper decides nothing any more: from here on this ensemble does
//	KindReturn   and the way back: nobody writes here any more, so that what there is can go to ZooKeeper as files
//
// What clients of this ensemble want to write is an ask meanwhile: it waits in the state, in the order in which it came,
// and the leader passes it on. Its outcome is the transaction that ZooKeeper makes of it. So whoever leads next knows
// what is still to be passed on, and KindLead carries out, once, what ZooKeeper never got to.
//
// A link is one connection to ZooKeeper's leader. Its number is in what is passed on, and comes back with the answer: an
// older link may still say that a session has moved, and means that it has moved to the newer one.
type following struct {
	returned bool  // ZooKeeper is to have the say again, with what is here: until it has, nothing changes
	handed   int64 // the last transaction here before that, which is the change of members if there was one; 0: it had it all the time
	heir     uint8 // who leads there after that

	link   uint32
	term   uint64 // in which it began
	epoch  int64  // the highest of ZooKeeper's that was seen
	source string // where ZooKeeper's servers are
	wrong  int64  // the transaction after which the tree was not ZooKeeper's; 0: none
	next   uint64 // number of the next ask; they begin with 1
	asks   []*Ask

	joining  bool      // this ensemble's servers are about to be ZooKeeper's voters; see join.go
	elected  bool      // they are, and wait for the promises of the old ones
	proposed []propose // transactions that ZooKeeper may have committed
	promised []uint8   // old voters that follow nobody else any more, ascending
}

// digest is the term of the tree's digest. f may be nil.
func (f *following) digest() uint64 {
	if f == nil {
		return 0
	}
	d := digester(digestFollowing).add(fields.Flag[uint64](f.returned, 1)).add(uint64(f.link)).add(f.term).
		add(uint64(f.epoch))
	sum := f.joinDigest() + uint64(d.add(uint64(f.wrong)).add(f.next).add(xxhash.Sum64String(f.source)))
	for _, a := range f.asks {
		sum += uint64(digester(a.N ^ digestAsk).add(a.origin).add(xxhash.Sum64(a.Command)))
	}
	return sum
}

// Following is what a leader needs to know to follow a ZooKeeper ensemble.
type Following struct {
	Returned bool  // it goes back to ZooKeeper: until somebody leads there who has all of it, nothing changes here
	Handed   int64 // the change of ZooKeeper's members by which it has gone back; 0: none
	Pending  bool  // writes have ended for a rollback, and no link to ZooKeeper has begun since
	Marked   bool  // that rollback has written a marker (rollback.go)
	Link     uint32
	Term     uint64 // in which the link began
	Epoch    int64
	Source   string
	Wrong    int64 // not 0: the tree is not ZooKeeper's since that transaction, and takes no more. It needs a new state
	Asks     int   // that wait for an answer

	Joining  bool    // this ensemble's servers are about to be ZooKeeper's voters
	Proposed int64   // the last transaction that ZooKeeper may have committed beyond what is here; 0: none
	Change   int64   // of these the change of members; 0: none
	Elected  bool    // they are, and nobody writes until a majority of the old ones has promised to follow nobody else
	Promised []uint8 // who has
}

// Following says whom the state follows; false if it is the ensemble's own.
func (t *Tree) Following() (Following, bool) {
	f := t.follows
	if f == nil {
		return Following{}, false
	}
	is := Following{Returned: f.returned, Handed: f.handed, Link: f.link, Term: f.term, Epoch: f.epoch, Source: f.source, Wrong: f.wrong, Asks: len(f.asks), Joining: f.joining, Elected: f.elected, Promised: f.promised}
	is.Pending = f.returned || f.handed != 0 && f.link == 0
	is.Marked = is.Pending && RollbackMarker(t) != 0 && RollbackMarker(t) >= f.handed-markerDistance
	if len(f.proposed) > 0 {
		is.Proposed = f.proposed[len(f.proposed)-1].zxid
	}
	for i := range f.proposed {
		if f.proposed[i].change {
			is.Change = f.proposed[i].zxid
		}
	}
	return is, true
}

// Follows says whether a ZooKeeper ensemble has the say.
func (t *Tree) Follows() bool { return t.follows != nil }

// follow begins to follow, or begins a new link. With a stage its bytes become the state as they are: what clients of
// this ensemble have asked for is void then, as nobody can say any more whether it was done.
func (t *Tree) follow(x *txn, c *Command) {
	f := t.follows
	switch {
	case c.Term != x.env.Term, c.Stage == 0 && f == nil,
		f == nil && t.zxid != 0, // a link that began before the ensemble had the say may come this far
		f != nil && f.elected,
		f != nil && c.Stage != 0 && f.refusesSnapshot(),
		f != nil && f.handed != 0 && c.Epoch <= f.handed>>32: // who goes on from here has all of it, and leads a later epoch
		x.r.Code = zk.ErrBadArguments
		return
	}
	if c.Stage != 0 && !t.adopt(x, c) {
		return
	}
	f = t.follows // which adopt has replaced
	f.dropProposed(c.Epoch)
	if f.returned {
		f.returned, f.handed = false, 0
	}
	f.link, f.term, f.epoch = f.link+1, c.Term, max(f.epoch, c.Epoch)
	if c.Source != "" && !(f.joining && isOther(c.Source, f.source)) { // until then who has to promise
		f.source = c.Source
	}
	if c.Stage != 0 {
		f.wrong, t.sum.foreign = 0, c.Sum
	}
	if !lacksMarker(t.level) && !f.joining {
		listSource(t, x)
	}
}

// adopt makes what is staged the state. Sessions of clients that are here stay theirs, if ZooKeeper still has them.
func (t *Tree) adopt(x *txn, c *Command) bool {
	old := switchToStaged(t, x, c, func(*Tree) bool { return t.level == 0 && t.follows == nil })
	if old == nil {
		return false
	}
	t.follows = &following{next: 1}
	if f := old.follows; f != nil {
		t.follows.link, t.follows.epoch, t.follows.next = f.link, f.epoch, f.next
	}
	for id, slot := range old.sessions.byID { // in any order
		if t.sessions.byID[id] != 0 {
			editSession(t, id, func(s *session) { s.owner = old.sessions.at(slot).owner })
		}
	}
	reportLost(t, x, old)
	x.r.Zxid = t.zxid
	t.options.Recorder.reset(old.zxid, t.zxid, x.env.TimeMs)
	return true
}

// others takes the commands that mean something else while ZooKeeper has the say: those of clients are asked, and nothing
// is decided here.
func (t *Tree) others(env Env, c *Command, r *Result) bool {
	if t.follows.returned && (c.Session != 0 || c.Kind == KindThrough) {
		r.Code = zk.ErrSessionMoved // its client is to find ZooKeeper
		return true
	}
	switch c.Kind {
	case KindWrite, KindMulti, KindCreateSession, KindAttachSession, KindCloseSession, KindSync:
		t.ask(&txn{env: env, session: c.Session, r: r}, c)
	case KindExpire, KindReap:
	case KindThrough:
		t.askThrough(env, c, r)
	case KindStandby:
		if t.follows.elected && c.Epoch != 0 { // an old voter has seen a later one, and is to promise
			return false
		}
		r.Code = zk.ErrBadArguments
	case KindRestore:
		r.Code = zk.ErrBadArguments
	default:
		return false
	}
	return true
}

// lead ends the following; like follow it is void if a deposed leader has decided it. NextAsk then carries out what is left of the asks.
func (t *Tree) lead(x *txn, c *Command) {
	f := t.follows
	if f == nil || f.wrong != 0 || c.Term != x.env.Term || f.elected || len(f.proposed) > 0 { // or ZooKeeper may have the say, or its new voters
		x.r.Code = zk.ErrBadArguments
		return
	}
	if !f.returned {
		t.setStandby(&standby{source: f.source})
	}
	t.beginEpoch(max(f.epoch, c.Epoch))
	t.takeLead(x)
}

// beginEpoch leaves out enough zxids for those of ZooKeeper's that nobody here has heard of.
func (t *Tree) beginEpoch(last int64) {
	t.zxid = max(t.zxid, min(last<<32, maxRestoredZxid))
	t.SkipZxids((EpochGap - 1) << 32)
}

// takeLead ends the following.
func (t *Tree) takeLead(x *txn) {
	t.left, t.follows = t.follows.asks, nil
	if !t.keepsForeign() {
		t.sum.foreign = 0
	}
	t.replaced = takenOver
	t.setConfig(x, &Command{Ops: []Op{{Data: []byte{}}}}) // its members have no say any more, and ours may have their numbers
	x.r.Zxid, x.r.Leads = t.zxid, true
}

// giveBack ends all writing, for ZooKeeper to go on with what there is. With its new members that is a transaction, the last one of
// this ensemble's: the standby has the say once a majority of it has got that. A standby stays, so that each of its servers gets it.
func (t *Tree) giveBack(x *txn, c *Command) {
	if t.follows != nil || c.Term != x.env.Term || c.Source != "" && t.standby == nil {
		x.r.Code = zk.ErrBadArguments
		return
	}
	f := &following{returned: c.Source == "", next: 1}
	if !lacksMarker(t.level) {
		writeMarker(t, x)
	}
	if c.Source != "" {
		t.begin(x)
		f.source, f.heir = c.Source, c.Via
	} else if t.standby != nil {
		f.source = t.standby.source
	}
	if t.standby == nil { // until now nobody wanted to know
		t.sum.foreign = t.foreignTotal()
	}
	f.epoch, f.handed = t.zxid>>32, t.zxid
	t.follows = f
	if config, _, _ := t.Handed(); config != "" && !lacksMarker(t.level) {
		t.setConfig(x, &Command{Ops: []Op{{Data: []byte(config)}}})
	}
}

// Detach makes a copy of the state one that follows nobody. What clients had asked for is void: it is none of the copy's.
func (t *Tree) Detach() {
	if t.follows != nil {
		t.follows, t.replaced = nil, takenOver
	}
	t.setStandby(nil)
}
