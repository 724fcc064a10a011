package wire

import (
	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/topology"
)

// Op is what a command does. The numbers are on disks.
type Op uint8

// Commands of clients. Each of a client's channels has one under way at a time, and counts them: one that comes again
// gets the same answer.
const (
	Begin   Op = iota + 1 // a session
	End                   // the session, and closes its files
	Alive                 // the session goes on
	MakeDir               // Path, with its parents if All
	Create                // a file at Path, in place of one that is there; the session has it open
	Draft                 // Count files without a name, which the session has open
	Place                 // the draft Inode at Path, in place of a file that is there, with its Length; the session closes it
	Open                  // the file at Path
	Grow                  // Inode is at least Length long, as of Cuts
	Close                 // the same, and the session closes it
	Remove                // Path, with all that is in it if All
	Rename                // Path to To

	// These need topology.LevelIntegrity.

	MakeNode // Node at Path, with the attributes in Set
	HardLink // To becomes another name of Inode, or of what is at Path
	SetAttr  // applies Set to Inode, or to what is at Path

	// These need topology.LevelPOSIX. They name inodes by number, and so does Open at that level.

	MakeAt      // Node as Name in Dir, with Set; with Opens the session has it open, and without a Name it gets none
	LinkAt      // Name in Dir becomes another name of Inode
	RemoveAt    // Name in Dir, which is a directory if and only if IsDir
	RenameAt    // Name in Dir to ToName in ToDir, with NoReplace or Exchange
	Sync        // with Edited, Inode has Length and Written, as of Cuts; then applies Set; with Closes the session closes it
	Reserve     // Bytes at the end of Inode, which is at least Length long as of Cuts
	Truncate    // Inode to Length, and applies Set; the sender has it open Count times, and has written up to Bytes
	Trimmed     // the chunks of Inode have been cut, as of Cuts
	Recovered   // the chunks of Inode hold Written, as of Cuts and of the occasion ID
	SetXattr    // Name of Inode to Value, with NoReplace or MustExist
	RemoveXattr // Name of Inode
	SetLock     // Lock, or unlocks its range
	Hold        // like Alive, and changes what the session has open

	// This needs topology.LevelBuffered.

	Discard // what the appender ID has written or reserved beyond the length of Inode; with MustExist, only excess that it has
)

// Flags vary commands of topology.LevelPOSIX.
type Flags uint8

// The flags.
const (
	Opens Flags = 1 << iota
	Closes
	Edited
	IsDir
	NoReplace
	Exchange
	MustExist
	// Buffered says, with Open, MakeAt, Sync and Reserve, that the session buffers its writes to the file. A Reserve then waits
	// for the turn of the appender ID. It needs topology.LevelBuffered.
	Buffered
)

// Commands of servers and of the master that leads.
const (
	Join         Op = iota + 64 // Server has these disks
	Found                       // the file system ID
	Table                       // tables of new Chains, one for each place among servers' disks
	Turn                        // Chain has a new version
	Clock                       // no time from Until on has been told to anybody
	Empty                       // takes the removed directory Inode apart
	Forget                      // the chunks of the removed Inodes are gone
	Upgrade                     // the cluster uses Level from now on; ID is the metadata ensemble's
	NewEpoch                    // the metadata were restored into ensemble ID: Epoch begins
	Watermark                   // disks have reached Marks
	NoteWritten                 // the chains were seen to hold these Files' ranges
	NoteOrphans                 // orphaned chunks are quarantined since Until; 0: there are none
	Adopt                       // the orphaned chunks of Orphans become files in /lost+found
	ExtendLeases                // no lease is longer than usual by more than Until milliseconds

	// These need topology.LevelElastic.

	Turns     // the chains in Next have new versions
	Configure // applies Edit
	AddTables // Tables are added if there are Count chains; All: disks have shown replicas of them

	// This needs topology.LevelPOSIX.

	Condemn // those of the removed Inodes that nobody has open are to be collected

	// This needs topology.LevelBuffered.

	Rewritten // chunks have been salvaged or promoted; with All, files that were overwritten after the backup are accepted
)

// Command changes what the masters agree on.
type Command struct {
	Do      Op     `cbor:"1,keyasint"`
	Session uint64 `cbor:"2,keyasint,omitempty"`
	Channel uint32 `cbor:"3,keyasint,omitempty"`
	Seq     uint64 `cbor:"4,keyasint,omitempty"`
	Term    uint64 `cbor:"5,keyasint,omitempty"` // of the master that gives it: void in another; 0: any

	Path   string          `cbor:"6,keyasint,omitempty"`
	To     string          `cbor:"7,keyasint,omitempty"`
	All    bool            `cbor:"8,keyasint,omitempty"`
	Mode   uint32          `cbor:"9,keyasint,omitempty"`
	Count  int             `cbor:"10,keyasint,omitempty"`
	Inode  namespace.Inode `cbor:"11,keyasint,omitempty"`
	Length int64           `cbor:"12,keyasint,omitempty"`
	Cuts   uint64          `cbor:"13,keyasint,omitempty"`

	// Level is the feature level that the command needs. It is refused in a cluster with a lower one.
	Level   uint16            `cbor:"14,keyasint,omitempty"`
	Written []namespace.Range `cbor:"15,keyasint,omitempty"` // with Grow and Close: acknowledged since the last one

	Set      *namespace.Update `cbor:"16,keyasint,omitempty"` // with Place, MakeNode and SetAttr
	Node     *Node             `cbor:"17,keyasint,omitempty"`
	Replace  bool              `cbor:"18,keyasint,omitempty"` // with MakeNode and HardLink: replaces anything but a directory
	NoFollow bool              `cbor:"19,keyasint,omitempty"` // with HardLink and SetAttr: see Query.NoFollow

	Dir    namespace.Inode `cbor:"20,keyasint,omitempty"`
	Name   string          `cbor:"21,keyasint,omitempty"`
	ToDir  namespace.Inode `cbor:"22,keyasint,omitempty"`
	ToName string          `cbor:"23,keyasint,omitempty"`
	Flags  Flags           `cbor:"24,keyasint,omitempty"`
	Bytes  int64           `cbor:"25,keyasint,omitempty"`
	Value  string          `cbor:"26,keyasint,omitempty"`
	Lock   *namespace.Lock `cbor:"27,keyasint,omitempty"`
	Holds  *Holds          `cbor:"28,keyasint,omitempty"`

	// These need topology.LevelBuffered.

	Time       int64  `cbor:"29,keyasint,omitempty"` // the latest of the sender's writes, in cluster time
	FileSystem uint64 `cbor:"30,keyasint,omitempty"` // that the sender means; 0: any. It is not logged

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
}

// MakesFile reports whether a command makes regular files, which get their chains then.
func (c *Command) MakesFile() bool {
	return c.Do == Draft || c.Do == Create || c.Do == MakeAt && c.Node != nil && c.Node.Kind == namespace.File
}

// Holds are changes of what a session has open, at most MaxHolds of each kind. They are made in this order.
type Holds struct {
	Pin     []namespace.Inode `cbor:"1,keyasint,omitempty"`
	Unpin   []namespace.Inode `cbor:"2,keyasint,omitempty"`
	Close   []namespace.Inode `cbor:"3,keyasint,omitempty"`
	Abandon []namespace.Inode `cbor:"4,keyasint,omitempty"` // are closed, and their lengths recovered
}

// FileRange is a range of a file while its Cuts had a value.
type FileRange struct {
	_     struct{} `cbor:",toarray"`
	Inode namespace.Inode
	Cuts  uint64
	Range namespace.Range
}

// Node is an inode without data: a directory, a symbolic link or a special file.
type Node struct {
	Kind   namespace.Kind `cbor:"1,keyasint"`
	Target string         `cbor:"2,keyasint,omitempty"` // of a symbolic link
	Major  uint32         `cbor:"3,keyasint,omitempty"` // of a device
	Minor  uint32         `cbor:"4,keyasint,omitempty"`
}

// Done is what came of a command.
type Done struct {
	Error   namespace.Error  `cbor:"1,keyasint,omitempty"`
	Text    string           `cbor:"2,keyasint,omitempty"` // of another error
	Files   []namespace.Attr `cbor:"3,keyasint,omitempty"`
	Session uint64           `cbor:"4,keyasint,omitempty"`
	Time    int64            `cbor:"5,keyasint,omitempty"` // the masters', in microseconds
	Fleet   uint64           `cbor:"6,keyasint,omitempty"` // the file system's ID
	Disks   []uint64         `cbor:"7,keyasint,omitempty"` // numbers of the server's
	Gone    bool             `cbor:"8,keyasint,omitempty"` // there is no such session
	More    bool             `cbor:"9,keyasint,omitempty"` // with SetLock: the owner has locks on the file

	// These are set at topology.LevelPOSIX.

	Lease  int64             `cbor:"10,keyasint,omitempty"` // cluster time until which the session may write
	Offset int64             `cbor:"11,keyasint,omitempty"` // of Reserve
	Edits  uint64            `cbor:"12,keyasint,omitempty"` // of the file, before Sync or Truncate
	Inodes []namespace.Inode `cbor:"13,keyasint,omitempty"` // that Condemn has condemned

	// After is a time that the sender's next writes must not precede. It is set at topology.LevelBuffered.
	After int64 `cbor:"14,keyasint,omitempty"`
}

// Query asks for what is at Path, or in the directory there.
type Query struct {
	Path  string `cbor:"1,keyasint"`
	List  bool   `cbor:"2,keyasint,omitempty"`
	After string `cbor:"3,keyasint,omitempty"` // with List: names that come after it
	Count int    `cbor:"4,keyasint,omitempty"` // up to so many
	// Inode asks for that one in place of what is at Path: it is there as long as its chunks certainly are.
	Inode namespace.Inode  `cbor:"5,keyasint,omitempty"`
	Range *namespace.Range `cbor:"6,keyasint,omitempty"` // with Inode: asks whether this part of one chunk is a hole
	// NoFollow asks for a symbolic link at the end of Path itself, not for its target.
	NoFollow bool `cbor:"7,keyasint,omitempty"`
	// Special accepts a special file at Path. Without it the answer is namespace.NotRegular, because clients of the initial
	// level would read it as an empty file.
	Special bool `cbor:"8,keyasint,omitempty"`

	// These need topology.LevelPOSIX.

	// POSIX asks for all attributes. Inode is then found until it is condemned, and is namespace.Stale afterwards.
	POSIX  bool            `cbor:"9,keyasint,omitempty"`
	Name   string          `cbor:"10,keyasint,omitempty"` // asks for this entry of the directory Inode
	Xattr  string          `cbor:"11,keyasint,omitempty"` // asks for the value of this extended attribute
	Xattrs bool            `cbor:"12,keyasint,omitempty"` // asks for the names of all
	Lock   *namespace.Lock `cbor:"13,keyasint,omitempty"` // asks what is in its way

	// Servers up to version 0.3.0 ignore these.

	FileSystem uint64            `cbor:"14,keyasint,omitempty"` // that the sender means; 0: any
	Via        []namespace.Entry `cbor:"15,keyasint,omitempty"` // asks whether these names still lead to their inodes
}

// Answer is what a Query finds.
type Answer struct {
	Error namespace.Error  `cbor:"1,keyasint,omitempty"`
	Attr  namespace.Attr   `cbor:"2,keyasint"`
	Names []string         `cbor:"3,keyasint,omitempty"` // with List and Xattrs
	Attrs []namespace.Attr `cbor:"4,keyasint,omitempty"` // theirs
	// WrittenTo is where the written bytes in Query.Range end; 0 if it has none.
	WrittenTo int64 `cbor:"5,keyasint,omitempty"`
	Mapped    bool  `cbor:"6,keyasint,omitempty"` // with Query.Range: the file has written ranges on record

	Value    string          `cbor:"7,keyasint,omitempty"` // with Query.Xattr
	Conflict *namespace.Lock `cbor:"8,keyasint,omitempty"` // with Query.Lock

	Moved []namespace.Entry `cbor:"9,keyasint,omitempty"` // those of Query.Via that do not
	// Generation changes when the data of files may have changed without their Edits: at a restore, a salvage or a promotion.
	Generation uint64 `cbor:"10,keyasint,omitempty"`
}
