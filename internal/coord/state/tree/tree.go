package tree

import (
	"cmp"
	"math/rand/v2"

	"gopherwood/history/change"
	"gopherwood/zk"
)

// Options of a tree. The zero value is good.
type Options struct {
	// Seed keys the hash of the path index. 0: a random one. It has no influence on results, digests or snapshots.
	Seed uint64
	// Schemes are the identity schemes known besides world, auth, digest and ip: "x509", "sasl". An ACL with any other is
	// refused. It must be the same on every server of an ensemble, as it decides what a command does.
	Schemes []string
	// Recorder collects the changes that commands make; nil: none.
	Recorder *Recorder
}

// Tree is the replicated state: znodes, sessions, ACLs and the last zxid. See the package comment for who may call what.
type Tree struct {
	// constant
	options Options
	hash    hasher

	cow      cow
	nodes    arena[record]
	vacant   vacancies
	blobs    blobs
	index    index
	acls     aclTable
	sessions sessionTable
	reap     reapTable // container and ttl nodes
	reapNext uint32    // where Reapable was
	zxid     int64     // of the last transaction
	sum      totals
	staged   *staged // nil: nothing; see stage.go

	clock     clock        // see clock.go
	level     int          // see level.go
	gathering []*gathering // by server, one each; see piece.go
	replaced  int64        // zxid of the last KindRestore; 0: none
	follows   *following   // nil: nobody; see follow.go
	standby   *standby     // nil: there is none; see standby.go
	left      []*Ask       // to be carried out by NextAsk

	compactor compactor

	views    []*View
	kept     []keptBlob   // replaced blobs that a live View shows
	reclaim  []keptBlob   // those of closed Views, to be released bit by bit
	undo     []undo       // of the command being applied
	quotas   quotaTrie    // follows from the nodes below /zookeeper/quota
	counters counterIndex // follows from the nodes; see sequence.go
	fixed    []zk.ACL     // scratch of fixACL
	doomed   []doomed     // scratch of endSession
	quotaBuf []byte       // scratch of putFigures
}

// totals are the figures that a failed multi puts back at once.
type totals struct {
	digest     uint64 // sum of the terms of nodes and sessions
	foreign    uint64 // ZooKeeper's digest, while a ZooKeeper is followed or follows
	count      int    // znodes, the root among them
	ephemerals int
	size       int64 // bytes of paths and data
	ending     int64 // the EphemeralFootprint of all ephemeral nodes
}

// New is a tree with what every ZooKeeper has from the start: /, /zookeeper, /zookeeper/quota and /zookeeper/config.
func New(o Options) *Tree {
	t := &Tree{options: o}
	t.reset()
	return t
}

// clear makes the tree empty, without even a root.
func (t *Tree) clear() {
	o := t.options
	o.Seed = cmp.Or(o.Seed, rand.Uint64())
	*t = Tree{options: t.options, hash: newHasher(o.Seed), cow: cow{epoch: 1}, blobs: newBlobs(), index: newIndex(), acls: newACLTable()}
	t.nodes = newArena[record](&t.cow)
	t.sessions = newSessionTable(&t.cow)
	t.reap.arena = newArena[reapEntry](&t.cow)
}

func (t *Tree) reset() {
	t.uproot()
	t.complete()
}

// uproot leaves the tree only a fresh root.
func (t *Tree) uproot() {
	t.clear()
	t.plant(t.newRecord(), &newNode{path: zk.Root, data: []byte{}})
}

// The special paths, which no client can delete (DataTree.isSpecialPath).
const (
	zookeeperPath = "/zookeeper"
	quotaPath     = "/zookeeper/quota"
	configPath    = "/zookeeper/config"
)

func isSpecial(path string) bool {
	return path == zk.Root || path == zookeeperPath || path == quotaPath || path == configPath
}

// Apply carries out one command of the log and says in r what came of it. It never fails: a command that makes no sense gets a
// code. r's slices are reused, so what it held before is gone. The last piece of a write is applied as that write, which c then is.
func (t *Tree) Apply(env Env, c *Command, r *Result) {
	t.acls.sweep()
	t.drain()
	if env.TimeMs = Stamp(t, env); t.follows != nil {
		t.clock = clock{} // ZooKeeper gives the stamps
	} else if !lacksClock(t.level) {
		t.clock = t.clock.at(env.TimeMs)
	}
	t.forgetAbandoned(env.TimeMs)
	r.reset(t.zxid)
	if BelowBaseLevel(t) {
		if r.Code = refusalAtOldLevel(t, c); r.Code != zk.OK {
			return
		}
	}
	if !AcceptsKeeperWrites(t) && hasKeeperWrites(c) {
		r.Code = zk.ErrSessionMoved // ends the connection, and the client's next session finds no extensions
		return
	}
	if t.follows != nil && t.others(env, c, r) {
		return
	}
	x := txn{env: env, session: c.Session, auth: c.Auth, enforce: c.EnforceQuota, local: c.Local, cause: causes[c.Kind], r: r}
	switch c.Kind {
	case KindWrite:
		t.applyWrite(&x, c)
	case KindMulti:
		t.applyMulti(&x, c)
	case KindCreateSession:
		t.createSession(&x, c)
	case KindAttachSession:
		t.attachSession(&x, c)
	case KindCloseSession:
		t.closeSession(&x, c)
	case KindExpire:
		t.expire(&x, c)
	case KindReap:
		t.reapNodes(&x, c)
	case KindConfig:
		t.setConfig(&x, c)
	case KindStage:
		t.stage(&x, c)
	case KindRestore:
		t.restoreStaged(&x, c)
	case KindUnstage:
		if t.staged != nil && t.staged.id == c.Stage {
			t.staged = nil
		}
	case KindLevel:
		t.level = max(t.level, c.Level)
	case KindRevive:
		reviver{t, &x}.apply(c.Revivals)
	case KindSync:
	case KindPiece:
		if t.gather(&x, c) {
			t.Apply(env, c, r)
		}
	default:
		t.applyMove(&x, c)
	}
}

// applyMove applies what is about a ZooKeeper that has the say, or had it (follow.go, join.go, standby.go).
func (t *Tree) applyMove(x *txn, c *Command) {
	switch c.Kind {
	case KindFollow:
		t.follow(x, c)
	case KindImport:
		t.importTxn(x, c)
	case KindImportStaged:
		if t.unstageTxn(x, c) {
			t.Apply(x.env, c, x.r)
		}
	case KindAnswer:
		t.answered(x, c)
	case KindLead:
		t.lead(x, c)
	case KindReturn:
		t.giveBack(x, c)
	case KindStandby:
		t.standBy(x, c)
	case KindThrough:
		t.through(x.env, c, x.r)
	case KindJoin:
		t.join(x, c)
	case KindPropose:
		t.propose(x, c)
	case KindElect:
		t.elect(x, c)
	case KindPromise:
		t.promise(x, c)
	default:
		x.r.Code = zk.ErrUnimplemented
	}
}

// txn is the command being applied.
type txn struct {
	env     Env
	session int64
	auth    []zk.ID
	enforce bool         // of quotas
	local   bool         // the session is not in the table
	cause   change.Cause // 0: its changes are not recorded
	zxid    int64
	r       *Result

	removed, removedBytes int // nodes, and bytes of their paths and data, that removeRecursive has deleted

	// overflows marks an imported create at the end of a sequence counter. ZooKeeper computes that transaction's digest
	// from a wrapped counter that it does not store, so the digest matches no tree.
	overflows bool
}

// begin gives the transaction its zxid.
func (t *Tree) begin(x *txn) {
	t.zxid = t.nextZxid(t.zxid)
	x.zxid = t.zxid
	x.r.Zxid = t.zxid
}

func (x *txn) event(e zk.EventType, path string, acl uint32) {
	x.r.Events = append(x.r.Events, Event{Type: e, Path: path, Zxid: x.zxid, ACL: acl})
}
