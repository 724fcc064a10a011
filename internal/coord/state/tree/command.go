package tree

import (
	"gopherwood/history/change"
	"gopherwood/zk"
)

// Kind says what a Command asks for. The numbers are in the log: never reuse one.
type Kind uint8

// The kinds of command.
const (
	KindWrite         Kind = 1 // one write of a session: Ops[0]
	KindMulti         Kind = 2 // several writes of a session, all or none
	KindCreateSession Kind = 3 // Session, Timeout, Passwd
	KindAttachSession Kind = 4 // Session, Passwd; Timeout if it is to change
	KindCloseSession  Kind = 5 // by the session itself
	KindExpire        Kind = 6 // by the leader: Sessions, Term
	KindReap          Kind = 7 // by the leader: container and TTL nodes as Ops[i].Path, Term
	KindConfig        Kind = 8 // the data of /zookeeper/config, as Ops[0].Data

	// A state that takes the place of the present one (stage.go).
	KindStage   Kind = 9  // some bytes of its snapshot: Stage, Offset, Data
	KindRestore Kind = 10 // the switch: Stage; Offset is the size of the snapshot
	KindUnstage Kind = 11 // no switch: Stage

	KindLevel Kind = 12 // by the leader: Level (level.go)
	KindPiece Kind = 13 // some bytes of a KindWrite or KindMulti: Session, Size, Offset, Data (piece.go)

	// While a ZooKeeper ensemble has the say (follow.go). All but KindSync are the leader's.
	KindFollow Kind = 14 // Term; Stage and Offset as of KindRestore, or 0; Epoch, Sum, Source
	KindImport Kind = 15 // Txn
	KindAnswer Kind = 16 // Offset: number of the ask; Code. Or none is answered, and only Term matters: whether it is still the leader's
	KindLead   Kind = 17 // Term, Epoch
	KindSync   Kind = 18 // Session
	KindReturn Kind = 19 // Term; Source, if ZooKeeper is to have the say by that
	// KindImportStaged is a KindImport that is too long for one entry of the log: its bytes are staged. Stage, Offset as of KindRestore.
	KindImportStaged Kind = 20

	// While ZooKeepers follow this ensemble (standby.go).
	KindThrough Kind = 21 // a client's command that one of them has passed on: Via, Cxid, Data
	KindStandby Kind = 22 // by the leader: Term; Epoch, the least that goes on, or 0: none follows any more

	// While this ensemble's servers become ZooKeeper's voters (join.go).
	KindJoin    Kind = 23 // by the leader: Term; Offset, 1 to begin, 0 to give up
	KindPropose Kind = 24 // Offset: zxid of the transaction before; Data: a KindImport, or nothing
	KindElect   Kind = 25 // Offset: zxid of the change of members that was committed
	KindPromise Kind = 26 // Via: an old voter that follows nobody else any more

	KindRevive Kind = 27 // the writes of an undo: Auth, Revivals (revive.go)
)

// Op is one write. Its Effect says which fields count. zk.OpDeleteContainer, which only KindReap has, uses Path alone.
// Data nil and Data empty are two different things. Version -1 matches any.
type Op struct {
	Code    zk.OpCode
	Path    string
	Data    []byte
	ACL     []zk.ACL
	Mode    zk.CreateMode
	TTL     int64 // milliseconds
	Version int32
}

// Command is one entry of an origin's stream for the tree. Append and Decode turn it into bytes and back
// (docs/format/command.md).
//
// A Command that was decoded shares memory with the bytes it came from and with itself: everything in it lasts until the next
// Decode into it, or until those bytes change.
type Command struct {
	Kind     Kind
	Session  int64    // whose command it is; not 0, but for the leader's own kinds
	Auth     []zk.ID  // the identities of the session's connection, for KindWrite and KindMulti
	Ops      []Op     // see Kind
	Timeout  int32    // session timeout, milliseconds
	Passwd   [16]byte // session password
	Term     uint64   // raft term in which the leader decided, for KindExpire, KindReap, KindFollow, KindLead, KindReturn and KindStandby
	Sessions []int64  // sessions to end, for KindExpire

	// EnforceQuota makes a KindWrite, KindMulti or KindRevive fail that goes beyond a hard limit. It is in the command, because all servers must decide
	// alike while each has a configuration of its own.
	EnforceQuota bool

	// Local says of a KindWrite, KindMulti or KindPiece that its session is known only to the server that sends it: the session table is not asked, and the session
	// can have no ephemeral nodes (ZooKeeper's localSessionsEnabled).
	Local bool

	Stage  uint64 // which snapshot is meant, of those that are being staged
	Offset uint64 // of Data in it, or in the write of which it is a piece
	Data   []byte // for KindStage, KindPiece and KindThrough
	Size   uint64 // of the whole write, for KindPiece
	Level  int    // for KindLevel

	Epoch  int64   // of ZooKeeper's, for KindFollow, KindLead and KindStandby
	Sum    uint64  // ZooKeeper's digest of what is staged, for KindFollow
	Source string  // where ZooKeeper's servers are, for KindFollow; who its voters are again, for KindReturn
	Code   zk.Code // for KindAnswer
	Txn    *Txn    // for KindImport

	Via  uint8 // for KindThrough: number of the ZooKeeper that has the client; for KindPromise; for KindReturn: of the one that leads then
	Cxid int32 // for KindThrough: the client's number of the request

	Revivals []change.Revival // for KindRevive

	acls []zk.ACL // what Ops[i].ACL points into after Decode
}

// Env is what the log knows about the entry of a command.
type Env struct {
	Index, Term uint64 // of the entry
	TimeMs      int64  // the log's time, milliseconds since the Unix epoch; never falls
	ClockMs     int64  // the leader's clock, which may be lower and may step back; 0: TimeMs. See Stamp
	Origin      uint64 // the server incarnation that sent the command
}

// OpResult is the outcome of one member of a multi. In a multi that failed every member has Type OpError, and Code OK before
// the culprit, the culprit's own code at it, and RUNTIMEINCONSISTENCY after it (DataTree.processTxn).
type OpResult struct {
	Code zk.Code
	Type zk.OpCode // type of the result's header: OpCreate, OpCreate2, OpDelete, OpSetData, OpCheck or OpError
	Path string    // of OpCreate and OpCreate2
	Stat zk.Stat   // of OpCreate, OpCreate2 and OpSetData

	Existed bool     // OpCreateIfNotExists has created nothing
	Removed []string // what OpRemoveRecursive has deleted
}

// Event is something that watches may wait for.
type Event struct {
	Type zk.EventType
	Path string
	Zxid int64
	ACL  uint32 // the ACL of the node at Path when it happened: ask CanRead before telling a client
}

// SessionInfo is what the session table says about a session after the command.
type SessionInfo struct {
	ID            int64
	TimeoutMs     int32
	Owner         uint64 // server incarnation whose connection it has
	PreviousOwner uint64 // before KindAttachSession
}

// Result is the outcome of a command. Its slices, and the strings in them, last until the next Apply with the same Result, and
// the strings no longer than the bytes of the command.
type Result struct {
	Zxid    int64         // the command's own; the last one of several; the tree's last if it took none
	Code    zk.Code       // OK for a multi that was refused because of a member: see Ops
	Path    string        // KindWrite: of the node, with the sequence number if it got one
	Stat    zk.Stat       // KindWrite: after the write, for OpCreate*, OpSetData, OpSetACL
	Ops     []OpResult    // of a KindMulti; also of a KindWrite that is one of Keeper's and has succeeded
	Session SessionInfo   // KindCreateSession, KindAttachSession
	Events  []Event       // in the order in which ZooKeeper fires them
	Closed  []SessionInfo // sessions that the command has ended; without TimeoutMs if the whole state was replaced
	Asked   uint64        // not 0: the command is the ask with this number, and its outcome comes later (follow.go)
	Answers uint64        // not 0: this is the outcome of that ask
	Command []byte        // that was asked, to be decoded, if ZooKeeper has answered it
	Quotas  []QuotaExcess // limits that were exceeded, also of a multi that was refused; at most maxQuotaNotes
	Cxid    int32         // KindThrough: the client's number of the request
	Leads   bool          // the command has ended the following: NextAsk has what is left
	Elects  bool          // this ensemble's servers are ZooKeeper's voters: NextProposed has what is left

	paths []byte // bytes of the paths that are not in the command
	ended []int  // how many nodes went with each of Closed that a session's end took along
}

// Failed is the code of the member because of which a multi was refused; OK if it was not.
func (r *Result) Failed() zk.Code {
	for i := range r.Ops {
		if r.Ops[i].Code != zk.OK {
			return r.Ops[i].Code
		}
	}
	return zk.OK
}

// reset empties the result and keeps its memory, but for that of an unusually large one.
func (r *Result) reset(zxid int64) {
	if cap(r.Events) > maxScratch || cap(r.Ops) > maxScratch || cap(r.paths) > maxScratch*64 {
		*r = Result{}
	}
	*r = Result{Zxid: zxid, Ops: r.Ops[:0], Events: r.Events[:0], Closed: r.Closed[:0], Quotas: r.Quotas[:0], paths: r.paths[:0], ended: r.ended[:0]}
}

// pathOf is the path of node id, in the result's memory. That does not grow beyond a chunk, because earlier paths would
// keep each smaller copy alive.
func (r *Result) pathOf(t *Tree, id uint32) string {
	if len(r.paths) >= pathChunkBytes {
		r.paths = make([]byte, 0, pathChunkBytes+MaxPathBytes)
	}
	start := len(r.paths)
	r.paths = t.appendPath(r.paths, id)
	return alias(r.paths[start:])
}

// Ephemerals calls yield for each znode that a KindCloseSession or a KindExpire has deleted.
func (r *Result) Ephemerals(yield func(session int64, path string) bool) {
	events := r.Events
	for i, left := range r.ended {
		for ; left > 0; events = events[1:] {
			if events[0].Type != zk.EventNodeDeleted {
				continue
			}
			left--
			if !yield(r.Closed[i].ID, events[0].Path) {
				return
			}
		}
	}
}
