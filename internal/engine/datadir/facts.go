package datadir

// Facts are all that a decision depends on.
type Facts struct {
	List     List
	Marker   Marker
	Identity Identity
	Owner    Owner
	Log      Log
	Database Database
	Peers    Peers
	Fault    Fault
	SetAside bool // older data lies in a subdirectory, or in the log directory
	Imported bool // the data was seeded here, and a majority of the listed voters has yet to replicate it
	Repeated bool // the logs that earlier rejoins moved aside have reached their limit
}

// Evidence is what a service has found of an earlier ensemble outside the data directory. It counts as Facts.SetAside.
type Evidence struct {
	What, Remedy string // for people
}

// List says which other servers the configuration has.
type List uint8

// The lists.
const (
	ListVoters    List = iota // several voters
	ListObservers             // one voter, and observers
	ListJoinable              // only this server, which others may join
	ListAlone                 // only this server
	lists
)

// Marker is the marker file in the directory; of several, the first in this order.
type Marker uint8

// The markers.
const (
	MarkerIncomplete Marker = iota + 1
	MarkerFenced
	MarkerStale
	markers
)

// Identity is what the identity file says.
type Identity uint8

// The identities.
const (
	IdentityMember      Identity = iota + 1 // of an ensemble in which others vote
	IdentityNew                             // it belongs to no ensemble yet
	IdentityStandalone                      // it bootstrapped alone, to stay alone
	IdentityFirst                           // it bootstrapped alone for others to join, and none of them votes yet
	IdentityMissing                         // there is a log, and no identity file
	IdentityOtherServer                     // the server ID is not the configured one
	identities
)

// Owner says how the service differs from the one that last used the directory.
type Owner uint8

// The differences.
const (
	OwnerOtherName  Owner = iota + 1
	OwnerWasDurable       // its state was in a database, and this one's is not
	owners
)

// Log is what is wrong with the Raft log.
type Log uint8

// The problems of a log.
const (
	LogDiskMissing Log = iota + 1 // its segments are on a disk that is not there
	LogElsewhere                  // they are not in the configured log directory
	LogEmpty
	LogCorrupt // before its tail, where no crash can have damaged it
	logs
)

// Database is what a durable state machine's database holds.
type Database uint8

// The states of a database.
const (
	DatabaseHasState Database = iota + 1
	DatabaseMismatch          // the log cannot continue from it
	DatabaseNewer             // a restored snapshot would overwrite writes that only it has
	databases
)

// Peers is what the listed servers have answered.
type Peers uint8

// The answers.
const (
	PeersUnchecked   Peers = iota + 1 // a first server has yet to hear from some
	PeersRival                        // they run another ensemble, or a majority has its data
	PeersNewer                        // one has data that this rebuilt server lacks
	PeersBootstrap                    // all voters are empty, or they have bootstrapped with this incarnation
	PeersHaveLeader                   // their ensemble has a leader without this server
	PeersInEnsembles                  // they have leaders of different ensembles
	peers
)

// Fault is what other servers have revealed while this one ran.
type Fault uint8

// The faults.
const (
	FaultReplaced       Fault = iota + 1 // a restore or a recovery has replaced its ensemble
	FaultKnownElsewhere                  // it bootstrapped alone, and another ensemble counts it as a member
	FaultForked                          // it has committed entries that the ensemble lacks
	FaultRolledBack                      // its log is shorter than it once was
	FaultWrongSnapshot                   // its snapshot differs from the majority's state
	faults
)

func (f Facts) isNew() bool       { return f.Identity == IdentityNew }
func (f Facts) isFirst() bool     { return f.Identity == IdentityFirst }
func (f Facts) isAlone() bool     { return f.List == ListAlone }
func (f Facts) listsOthers() bool { return f.List == ListVoters || f.List == ListObservers }
func (f Facts) isStale() bool     { return f.Marker == MarkerStale && !f.isNew() }

// hasOnlyCopy reports whether no other server is known to have the data.
func (f Facts) hasOnlyCopy() bool { return f.isAlone() || f.isFirst() }

// movesLogAside reports whether a rejoin is due that would move a log aside.
func (f Facts) movesLogAside() bool {
	switch {
	case f.isStale():
		return f.Peers == PeersHaveLeader || f.Log != 0
	case f.Log != 0:
		return f.Log == LogCorrupt && !f.hasOnlyCopy()
	}
	return f.Database == DatabaseMismatch && f.Peers == PeersHaveLeader && !f.isFirst() && f.listsOthers()
}
