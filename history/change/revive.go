package change

import "gopherwood/zk"

// Action is what a Revival does.
type Action uint8

// The actions. Their numbers are in the log. Each needs the permission of the write that it replaces.
const (
	// ActionCreate creates Path, which must not exist, with Data, ACL, Kind, TTLMs, Version, Aversion, Ctime and Sequence.
	ActionCreate Action = 1
	// ActionSetData sets Data, if the node's mzxid is Guard.
	ActionSetData Action = 2
	// ActionSetACL sets ACL, if the node's czxid is Guard and its ACL version is Aversion.
	ActionSetACL Action = 3
	// ActionDelete deletes Path, if its mzxid is Guard.
	ActionDelete Action = 4
	// ActionSetSequence raises the sequence counter to Sequence, unless it is higher. It needs CREATE and ADMIN.
	ActionSetSequence Action = 5
)

// String is the action's name in JSON and on the command line.
func (a Action) String() string {
	return name(a, "create", "setData", "setACL", "delete", "setSequence")
}

// Revival is one write of an undo. The writes of a batch share a zxid, but each succeeds or fails on its own. A failed
// guard is zk.ErrBadVersion.
type Revival struct {
	Action   Action
	Path     string
	Data     []byte
	ACL      []zk.ACL
	Kind     Kind // not Ephemeral
	TTLMs    int64
	Version  int32
	Aversion int32
	Ctime    int64
	Sequence int32
	Guard    int64
}

// ReviveState says whether an ensemble accepts revivals.
type ReviveState string

// The states.
const (
	// ReviveReady means that it does.
	ReviveReady ReviveState = "ready"
	// ReviveNeedsLevel means that the first revival raises the feature level. Only servers of 0.5.0 report it.
	ReviveNeedsLevel ReviveState = "needsLevel"
	// ReviveMigrating means that ZooKeeper is the source of truth or a standby, and could not apply them.
	ReviveMigrating ReviveState = "migrating"
)

// Limits of one batch of revivals.
const (
	MaxRevivals    = 1 << 14
	MaxReviveBytes = 3 << 20 // the sum of Revival.Size
)

// Size is an upper bound of the bytes that r takes in the log.
func (r *Revival) Size() int {
	n := 64 + len(r.Path) + len(r.Data)
	for _, a := range r.ACL {
		n += 16 + len(a.ID.Scheme) + len(a.ID.ID)
	}
	return n
}
