package wire

import (
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/metadata/namespace"
)

// Op is the operation of a [Command]. The numbers are stored on disk, so a new one goes at the end of its block.
type Op uint8

// Client operations. Each of a client's channels numbers its commands and has one in flight at a time, so a retry gets
// the same result.
const (
	OpOpenSession  Op = iota + 1 // opens a session; ID is the client's last one
	OpCloseSession               // closes the session and its files
	OpKeepAlive                  // keeps the session alive
	OpMkdir                      // creates the directory Path, with its parents if All
	OpCreate                     // creates a file at Path, replacing an existing one, and opens it
	OpCreateTemp                 // creates and opens Count unnamed files, like O_TMPFILE; with the layout of any Inode
	OpLinkTemp                   // links the unnamed Inode at Path, replacing an existing file, sets its Length, and closes it
	OpOpen                       // opens the file at Path
	OpExtend                     // only in old logs: extends Inode to at least Length, if Truncations is current
	OpClose                      // like OpExtend, and closes the file
	OpRemove                     // removes Path, recursively if All
	OpRename                     // renames Path to To

	OpMknod   // creates Node at Path, with the attributes in Set
	OpLink    // creates To as a hard link to Inode, or to Path
	OpSetAttr // applies Set to Inode, or to Path

	// These address inodes by number, and so can OpOpen.

	OpCreateAt        // creates Node as Name in Dir, with Set; Opens also opens it, and without a Name it is unnamed
	OpLinkAt          // creates Name in Dir as a hard link to Inode
	OpUnlinkAt        // removes Name from Dir; it must be a directory if and only if IsDir
	OpRenameAt        // renames Name in Dir to ToName in ToDir, with NoReplace or Exchange
	OpSync            // with Edited, records Length and Written of Inode as of Truncations; then applies Set; Closes closes it
	OpReserveAppend   // reserves Bytes at the end of Inode, which is at least Length long as of Truncations
	OpTruncate        // truncates Inode to Length, and applies Set; the sender has it open Count times, and wrote up to Bytes
	OpFinishTruncate  // records that the chunks of Inode have been trimmed, as of Truncations
	OpRecoverLength   // records that the chunks of Inode hold Written, as of Truncations and of recovery ID
	OpSetXattr        // sets attribute Name of Inode to Value, with NoReplace or MustExist
	OpRemoveXattr     // removes attribute Name of Inode
	OpSetLock         // acquires Lock, or unlocks its range
	OpUpdateOpenFiles // like OpKeepAlive, and applies OpenFiles

	OpDiscardUnsynced // discards what appender ID wrote or reserved beyond the length of Inode; with MustExist, only existing excess

	OpWriteInline    // puts Data at the ranges Written of Inode, as of Truncations, and applies Set; see namespace.Inline
	OpBatch          // applies the commands of Batch in order; each has its own result
	OpDeferredCreate // in a batch: applies Set to the unnamed Inode, and links it as Name in Dir
	OpDeferredUnlink // in a batch: removes Name from Dir, which must be a link to Inode
	OpRelease        // in a batch: ends the delegations of Holder for the directories Inodes

	OpSetQuota  // sets the Quota of the directory at Path
	OpRestore   // takes Items out of the trash; Replace and All are namespace.Restorer's Adopts and Privileged
	OpDropTrash // deletes Items of the trash; All, from the leader: no reader can still pin them
	OpEvict     // refuses all further commands of session ID, which the leader then fences and closes

	// These need topology.LevelLeases.

	OpUpdateLeases // applies Leases; the result has those that were granted
	OpClaimMapped  // claims Inode, which the session uses as shared memory; see namespace.Locks.Claim

	OpBeginCopy    // begins a copy of the directory Inode that is to be Name in Dir, and opens it; Set is its owner
	OpContinueCopy // continues the copy Inode, and sets More until it is Name in Dir
	OpUnshare      // gives Inode data of its own; ID is an unnamed copy of it as of Edits, or 0
	OpSetCache     // sets the limits of the directory Inode to Cache; All: even if it has entries
)

// Flags modify commands.
type Flags uint16

// The flags.
const (
	Opens Flags = 1 << iota
	Closes
	Edited
	IsDir
	NoReplace
	Exchange
	MustExist
	// Buffered, with OpOpen, OpCreateAt, OpSync and OpReserveAppend, means that the session buffers its writes to the
	// file. OpReserveAppend then waits until appender ID gets the append lock.
	Buffered
	// Delegate, with OpCreateAt and OpUnlinkAt, asks that Dir be delegated to Holder. It occurs only in logs up to
	// version 0.5.0: servers clear it.
	Delegate

	// These modify the commands that create by path.

	// Owned gives each new inode the attributes in Set, also with OpMkdir and OpCreate.
	Owned
	// InheritsGroup lets a setgid directory pass on its group, in place of that in Set.
	InheritsGroup
	// KeepsAccess, with OpLinkTemp, takes the permissions and the owner of a regular file that it replaces.
	KeepsAccess

	// AtEnd, with OpWriteInline, refuses data that do not begin where the next append would.
	AtEnd
	// Snapshot makes the copy of OpBeginCopy read-only, and OpRemove delete such a copy.
	Snapshot
)

// Operations of servers and of the metadata leader.
const (
	OpRegisterServer Op = iota + 64 // registers Server and its disks
	OpBootstrap                     // creates the file system with this ID
	OpCreateTables                  // creates tables of new Chains, one for each disk index of the servers
	OpUpdateChain                   // installs a new version of Chain
	OpReserveTime                   // records that no timestamp from Until on has been issued
	OpPurgeDir                      // removes entries of the removed directory Inode
	OpDeleteInodes                  // deletes the removed Inodes, whose chunks are gone
	OpUpgrade                       // raises the feature level to Level; ID is the metadata ensemble's, and Until and Replace a new cluster's TrashMs and Roles
	OpNewEpoch                      // begins Epoch after the metadata were restored into ensemble ID
	OpSetWatermarks                 // records that disks have reached Marks
	OpRecordWritten                 // records that the chains were seen to hold these ranges of Files
	OpRecordOrphans                 // records that orphaned chunks are quarantined since Until; 0: there are none
	OpAdoptOrphans                  // links the chunks of Orphans into /lost+found as files
	OpExtendLeases                  // records that no lease exceeds the usual length by more than Until milliseconds

	OpUpdateChains // installs new versions of the chains in Next
	OpConfigure    // applies Edit
	OpAddTables    // adds Tables if there are Count chains; All: disks have reported replicas of them

	OpMarkForGC // marks the removed Inodes that are not open for garbage collection

	OpInvalidateCaches // records that chunks were salvaged or promoted; All accepts files that were overwritten after the backup

	// Any metadata server may propose these four.

	OpBeginMove  // freezes the inline data of Inode; the move ID, which has failed, is replaced by one from Time on
	OpFinishMove // records that the move ID has written the inline data of Inode to its chunk, at Time
	OpRecall     // recalls the delegations of the directories Inodes
	OpRevoke     // ends all delegations of the holder of the directory Inode, if that one has the serial number ID

	OpNameDirs // continues to record the names of directories
	OpCount    // continues to count the usage of the directory Inode; any metadata server may propose it

	OpRecordCheck // records Checked

	OpStripe // is OpAddTables for at most one table, and makes a table of all chains instead

	// This needs topology.LevelLeases. Any metadata server may propose it.

	OpRevokeLeases // ends all leases of the sessions that have not answered the recalls in Expired

	OpEvictFiles // removes those Entries of the cache Inode that were not used after Until; it needs that level too
)

// Command is a change to the replicated metadata.
type Command struct {
	Op      Op     `cbor:"1,keyasint"`
	Session uint64 `cbor:"2,keyasint,omitempty"`
	Channel uint32 `cbor:"3,keyasint,omitempty"`
	Seq     uint64 `cbor:"4,keyasint,omitempty"`
	Term    uint64 `cbor:"5,keyasint,omitempty"` // of the proposing leader; void in any other term; 0: any

	Path        string          `cbor:"6,keyasint,omitempty"`
	To          string          `cbor:"7,keyasint,omitempty"`
	All         bool            `cbor:"8,keyasint,omitempty"`
	Mode        uint32          `cbor:"9,keyasint,omitempty"` // with OpUpgrade and OpNewEpoch: of an untouched root
	Count       int             `cbor:"10,keyasint,omitempty"`
	Inode       namespace.Inode `cbor:"11,keyasint,omitempty"`
	Length      int64           `cbor:"12,keyasint,omitempty"`
	Truncations uint64          `cbor:"13,keyasint,omitempty"`

	// Level is at least NeededLevel, except from version 0.5.0. A cluster with a lower one refuses the command.
	Level   uint16            `cbor:"14,keyasint,omitempty"`
	Written []namespace.Range `cbor:"15,keyasint,omitempty"` // with OpSync: acknowledged since the last one

	Set      *namespace.Update `cbor:"16,keyasint,omitempty"` // attributes to set; see the operations
	Node     *Node             `cbor:"17,keyasint,omitempty"`
	Replace  bool              `cbor:"18,keyasint,omitempty"` // with OpMknod, OpLink and OpLinkAt: replaces anything but a directory
	NoFollow bool              `cbor:"19,keyasint,omitempty"` // with OpLink and OpSetAttr: see Query.NoFollow

	Dir       namespace.Inode  `cbor:"20,keyasint,omitempty"`
	Name      string           `cbor:"21,keyasint,omitempty"`
	ToDir     namespace.Inode  `cbor:"22,keyasint,omitempty"`
	ToName    string           `cbor:"23,keyasint,omitempty"`
	Flags     Flags            `cbor:"24,keyasint,omitempty"`
	Bytes     int64            `cbor:"25,keyasint,omitempty"`
	Value     string           `cbor:"26,keyasint,omitempty"`
	Lock      *namespace.Lock  `cbor:"27,keyasint,omitempty"`
	OpenFiles *OpenFileChanges `cbor:"28,keyasint,omitempty"`

	Time       int64  `cbor:"29,keyasint,omitempty"` // the latest of the sender's writes, in cluster time
	FileSystem uint64 `cbor:"30,keyasint,omitempty"` // expected ID; 0: any. It is not logged

	Server *topology.Server  `cbor:"32,keyasint,omitempty"`
	ID     uint64            `cbor:"33,keyasint,omitempty"`
	Chains [][]topology.Slot `cbor:"34,keyasint,omitempty"`
	Chain  *topology.Chain   `cbor:"35,keyasint,omitempty"`
	Until  int64             `cbor:"36,keyasint,omitempty"`
	Inodes []namespace.Inode `cbor:"37,keyasint,omitempty"`
	Epoch  uint64            `cbor:"38,keyasint,omitempty"`
	Marks  map[uint64]uint64 `cbor:"39,keyasint,omitempty"` // by disk number
	Files  []FileRange       `cbor:"40,keyasint,omitempty"`

	Orphans []namespace.Attr `cbor:"41,keyasint,omitempty"`

	Next   []topology.Chain    `cbor:"42,keyasint,omitempty"`
	Edit   *topology.Edit      `cbor:"43,keyasint,omitempty"`
	Tables [][][]topology.Slot `cbor:"44,keyasint,omitempty"`

	Data   []byte           `cbor:"45,keyasint,omitempty"`
	Holder namespace.Holder `cbor:"46,keyasint,omitempty"` // whose delegations need no recall
	Batch  []*Command       `cbor:"47,keyasint,omitempty"`
	At     int64            `cbor:"48,keyasint,omitempty"` // in a batch: when the change was deferred, in milliseconds

	By     *namespace.Process `cbor:"49,keyasint,omitempty"` // on whose behalf a mount or an agent sends it
	Client *ClientInfo        `cbor:"50,keyasint,omitempty"` // with OpOpenSession, OpKeepAlive and OpUpdateOpenFiles
	Quota  *QuotaChange       `cbor:"51,keyasint,omitempty"`
	Items  []TrashItem        `cbor:"52,keyasint,omitempty"`

	// The server that receives a command sets these.

	Peer  *Peer `cbor:"53,keyasint,omitempty"` // to OpOpenSession, to a command with Client, and to all of a reader
	Clock int64 `cbor:"54,keyasint,omitempty"` // only in old logs: the time of a removal, in milliseconds

	Checked *CheckSummary  `cbor:"56,keyasint,omitempty"`
	Fate    namespace.Fate `cbor:"55,keyasint,omitempty"` // with the leader's OpDropTrash; none: Items are records

	// These need topology.LevelLeases.

	Leases  *LeaseChanges         `cbor:"57,keyasint,omitempty"`
	Expired []namespace.HeldLease `cbor:"58,keyasint,omitempty"`

	Edits   uint64                 `cbor:"59,keyasint,omitempty"`
	Cache   *namespace.CacheLimits `cbor:"60,keyasint,omitempty"`
	Entries []namespace.Entry      `cbor:"61,keyasint,omitempty"`
}

// NeededLevel returns the lowest feature level, from topology.MinLevel on, at which every server knows the command.
func (c *Command) NeededLevel() uint16 {
	switch {
	case c.Op == OpUpdateLeases, c.Op == OpClaimMapped, c.Op == OpRevokeLeases, c.Leases != nil, c.Flags&AtEnd != 0,
		c.Edit != nil && c.Edit.Access != nil, c.Client != nil && c.Client.Prompt,
		c.Op >= OpBeginCopy && c.Op <= OpSetCache, c.Op == OpEvictFiles, c.Flags&Snapshot != 0,
		c.Edits != 0, c.Cache != nil, c.Entries != nil, c.OpenFiles != nil && c.OpenFiles.Used != nil:
		return topology.LevelLeases
	}
	return topology.MinLevel
}

// MakesFile reports whether the command creates regular files, which need chains assigned.
func (c *Command) MakesFile() bool {
	return c.Op == OpCreateTemp || c.Op == OpCreate || c.Op == OpCreateAt && c.Node != nil && c.Node.Kind == namespace.File
}

// OpenFileChanges updates a session's open files. The lists are applied in order, and each has at most
// MaxOpenFileChanges inodes.
type OpenFileChanges struct {
	Pin     []namespace.Inode `cbor:"1,keyasint,omitempty"`
	Unpin   []namespace.Inode `cbor:"2,keyasint,omitempty"`
	Close   []namespace.Inode `cbor:"3,keyasint,omitempty"`
	Abandon []namespace.Inode `cbor:"4,keyasint,omitempty"` // are closed, and their lengths recovered
	Used    []namespace.Inode `cbor:"5,keyasint,omitempty"` // cached files that were read; needs topology.LevelLeases
}

// Longest returns the length of the longest list.
func (c *OpenFileChanges) Longest() int {
	return max(len(c.Pin), len(c.Unpin), len(c.Close), len(c.Abandon), len(c.Used))
}

// FileRange is a range of a file as of a value of its Truncations.
type FileRange struct {
	_           struct{} `cbor:",toarray"`
	Inode       namespace.Inode
	Truncations uint64
	Range       namespace.Range
}

// Node describes an inode to create: a directory, a symbolic link or a special file. OpCreateAt also accepts the zero
// value, which is a regular file.
type Node struct {
	Kind   namespace.Kind `cbor:"1,keyasint"`
	Target string         `cbor:"2,keyasint,omitempty"` // of a symbolic link
	Major  uint32         `cbor:"3,keyasint,omitempty"` // of a device
	Minor  uint32         `cbor:"4,keyasint,omitempty"`
}

// Result is the outcome of a [Command].
type Result struct {
	Error      namespace.Error  `cbor:"1,keyasint,omitempty"`
	Text       string           `cbor:"2,keyasint,omitempty"` // message of any other error
	Files      []namespace.Attr `cbor:"3,keyasint,omitempty"`
	Session    uint64           `cbor:"4,keyasint,omitempty"`
	Time       int64            `cbor:"5,keyasint,omitempty"` // cluster time, in microseconds
	FileSystem uint64           `cbor:"6,keyasint,omitempty"` // the file system's ID
	Disks      []uint64         `cbor:"7,keyasint,omitempty"` // numbers of the server's disks
	NoSession  bool             `cbor:"8,keyasint,omitempty"` // the session does not exist
	More       bool             `cbor:"9,keyasint,omitempty"` // OpCloseSession, OpPurgeDir: the command must be repeated; OpSetLock: the owner holds locks on the file

	Lease  int64             `cbor:"10,keyasint,omitempty"` // cluster time until which the session may write
	Offset int64             `cbor:"11,keyasint,omitempty"` // of OpReserveAppend
	Edits  uint64            `cbor:"12,keyasint,omitempty"` // of the file, before OpSync or OpTruncate
	Inodes []namespace.Inode `cbor:"13,keyasint,omitempty"` // that OpMarkForGC has marked

	// After is a time that the sender's next writes must not precede.
	After int64 `cbor:"14,keyasint,omitempty"`

	Batch []Result `cbor:"15,keyasint,omitempty"` // one for each command of the batch; deferred ones have no Files
	Grant *Grant   `cbor:"16,keyasint,omitempty"` // nil unless the directory was delegated

	Room     *int64               `cbor:"17,keyasint,omitempty"` // bytes by which the first of Files may grow; nil: no quota applies
	Restored []namespace.Restored `cbor:"18,keyasint,omitempty"` // one for each of Command.Items
	Evicted  bool                 `cbor:"19,keyasint,omitempty"` // with NoSession: it has been evicted, or the session ID before it

	Leases []namespace.Lease `cbor:"20,keyasint,omitempty"` // that OpUpdateLeases has granted

	Recalled []namespace.HeldLease `cbor:"-"` // that have to end before OpEvictFiles has an effect
}

// Query looks up Path, or lists the directory there.
type Query struct {
	Path  string `cbor:"1,keyasint"`
	List  bool   `cbor:"2,keyasint,omitempty"`
	After string `cbor:"3,keyasint,omitempty"` // with List: start after this name
	Count int    `cbor:"4,keyasint,omitempty"` // with List: maximum number of names
	// Inode selects an inode by number instead of Path. It is namespace.Stale once it is marked for GC.
	Inode namespace.Inode  `cbor:"5,keyasint,omitempty"`
	Range *namespace.Range `cbor:"6,keyasint,omitempty"` // with Inode: asks whether this part of one chunk is a hole
	// NoFollow returns a symbolic link at the end of Path instead of following it.
	NoFollow bool `cbor:"7,keyasint,omitempty"`
	// Special accepts a special file at Path. Without it the result is namespace.NotRegular.
	Special bool `cbor:"8,keyasint,omitempty"`

	// POSIX has to be set. A query without it is from version 0.2.0, and is refused.
	POSIX  bool            `cbor:"9,keyasint,omitempty"`
	Name   string          `cbor:"10,keyasint,omitempty"` // asks for this entry of the directory Inode
	Xattr  string          `cbor:"11,keyasint,omitempty"` // asks for the value of this extended attribute
	Xattrs bool            `cbor:"12,keyasint,omitempty"` // asks for the names of all extended attributes
	Lock   *namespace.Lock `cbor:"13,keyasint,omitempty"` // asks for a lock that conflicts with this one

	FileSystem uint64            `cbor:"14,keyasint,omitempty"` // expected ID; 0: any
	Via        []namespace.Entry `cbor:"15,keyasint,omitempty"` // asks whether these entries still refer to their inodes

	Guards bool `cbor:"16,keyasint,omitempty"` // asks for QueryResult.Guards

	// NamesOnly, with List, asks for Inodes and Kinds instead of Attrs.
	NamesOnly bool `cbor:"17,keyasint,omitempty"`

	Data   bool             `cbor:"18,keyasint,omitempty"` // asks for the file's inline data
	Holder namespace.Holder `cbor:"19,keyasint,omitempty"` // whose delegations need no recall

	Room bool `cbor:"20,keyasint,omitempty"` // asks for QueryResult.Room

	// Within, if not 0, is a directory that Path must lead into, or the result is namespace.Outside. It needs
	// topology.LevelLeases.
	Within namespace.Inode `cbor:"21,keyasint,omitempty"`

	// Shares says that the client knows namespace.Attr.Content. Others get no answer for a file that needs it.
	Shares bool `cbor:"22,keyasint,omitempty"`
}

// Guard is the mode and owner of a directory that not every user may search.
type Guard struct {
	_              struct{} `cbor:",toarray"`
	Mode, UID, GID uint32
}

// QueryResult is the response to a [Query].
type QueryResult struct {
	Error namespace.Error  `cbor:"1,keyasint,omitempty"`
	Attr  namespace.Attr   `cbor:"2,keyasint"`
	Names []string         `cbor:"3,keyasint,omitempty"` // with List and Xattrs
	Attrs []namespace.Attr `cbor:"4,keyasint,omitempty"` // one for each of Names
	// WrittenTo is where the written bytes in Query.Range end; 0 if it has none.
	WrittenTo int64 `cbor:"5,keyasint,omitempty"`
	Mapped    bool  `cbor:"6,keyasint,omitempty"` // with Query.Range: the file has written ranges on record

	Value    string          `cbor:"7,keyasint,omitempty"` // with Query.Xattr
	Conflict *namespace.Lock `cbor:"8,keyasint,omitempty"` // with Query.Lock

	Moved []namespace.Entry `cbor:"9,keyasint,omitempty"` // entries of Query.Via that no longer refer to their inodes
	// Generation changes when the data of files may have changed without their Edits: at a restore, a salvage or a promotion.
	Generation uint64 `cbor:"10,keyasint,omitempty"`

	// Guards describes the directories in which names of Query.Path, and of its symbolic links, were looked up, even if
	// that failed. It omits those that every user may search.
	Guards []Guard `cbor:"11,keyasint,omitempty"`

	// With Query.NamesOnly, these have one element for each of Names, and Attrs is empty.

	Inodes []namespace.Inode `cbor:"12,keyasint,omitempty"`
	Kinds  []namespace.Kind  `cbor:"13,keyasint,omitempty"` // encoded as a byte string

	Data []byte `cbor:"14,keyasint,omitempty"` // with Query.Data; a batch of lookups has up to MaxBatchBytes, and omits the rest
	Room *int64 `cbor:"15,keyasint,omitempty"` // see Result.Room
}
