package datadir

// Action is what a server does with its directory.
type Action uint8

// The actions.
const (
	Serve     Action = iota
	Wait             // for other servers, without serving
	Bootstrap        // create the first log of a new ensemble
	Join             // create an empty log, and ask the leader to be added
	Rejoin           // move the log aside, and join as a new incarnation
	Distrust         // stop, and mark the log as stale for the next start
	Fence            // stop, and refuse to start until an operator decides
	Refuse           // do not start, and change no data
)

// Reason names a row of the table, and selects the remedy that the operator is given. Those that fence are stored
// (docs/format/identity.md).
type Reason string

// The reasons.
const (
	Replaced        Reason = "replaced"
	SecondBootstrap Reason = "second-bootstrap"
	Forked          Reason = "forked"
	RolledBack      Reason = "rolled-back"
	WrongSnapshot   Reason = "wrong-snapshot"

	Incomplete         Reason = "incomplete"
	Fenced             Reason = "fenced"
	DatabaseWithoutLog Reason = "database-without-log"
	NoIdentity         Reason = "no-identity"
	OtherServer        Reason = "other-server"
	WasStandalone      Reason = "was-standalone"
	WasMember          Reason = "was-member"
	OtherService       Reason = "other-service"
	WasDurable         Reason = "was-durable"
	NoLogDisk          Reason = "no-log-disk"
	WrongLogDir        Reason = "wrong-log-dir"

	OnlyLogStale      Reason = "only-log-stale"
	OnlyLogCorrupt    Reason = "only-log-corrupt"
	OnlyLogMissing    Reason = "only-log-missing"
	OnlyDatabaseWrong Reason = "only-database-wrong"
	NewerDatabase     Reason = "newer-database"
	DataSetAside      Reason = "data-set-aside"
	RepeatedRejoin    Reason = "repeated-rejoin"

	StaleLog         Reason = "stale-log"
	UnconfirmedStale Reason = "unconfirmed-stale"
	CorruptLog       Reason = "corrupt-log"
	MissingLog       Reason = "missing-log"
	WrongDatabase    Reason = "wrong-database"
	NobodyToRejoin   Reason = "nobody-to-rejoin"

	RivalEnsemble Reason = "rival-ensemble"
	OlderSource   Reason = "older-source"
	FirstStart    Reason = "first-start"
	Unreplicated  Reason = "unreplicated"

	NewEnsemble      Reason = "new-ensemble"
	SeveralEnsembles Reason = "several-ensembles"
	ExistingEnsemble Reason = "existing-ensemble"
	NoEnsemble       Reason = "no-ensemble"

	Sound Reason = "sound"
)

// Verdict is a decision.
type Verdict struct {
	Action Action
	Reason Reason
}

// table is in the order of precedence: the first row that applies decides.
var table = []struct {
	action  Action
	reason  Reason
	applies func(Facts) bool
}{
	// A running server has learned that its history is not the ensemble's. These depend on no other fact.
	{Fence, Replaced, func(f Facts) bool { return f.Fault == FaultReplaced }},
	{Fence, SecondBootstrap, func(f Facts) bool { return f.Fault == FaultKnownElsewhere }},
	{Fence, Forked, func(f Facts) bool { return f.Fault == FaultForked }},
	{Distrust, RolledBack, func(f Facts) bool { return f.Fault == FaultRolledBack }},
	{Distrust, WrongSnapshot, func(f Facts) bool { return f.Fault == FaultWrongSnapshot }},

	// The directory waits for an operator, or does not belong to this configuration.
	{Refuse, Incomplete, func(f Facts) bool { return f.Marker == MarkerIncomplete }},
	{Refuse, Fenced, func(f Facts) bool { return f.Marker == MarkerFenced }},
	{Refuse, DatabaseWithoutLog, func(f Facts) bool {
		return f.Database != 0 && !f.listsOthers() && (f.isNew() || f.Identity == IdentityMissing)
	}},
	{Refuse, NoIdentity, func(f Facts) bool { return f.Identity == IdentityMissing }},
	{Refuse, OtherServer, func(f Facts) bool { return f.Identity == IdentityOtherServer }},
	{Refuse, WasStandalone, func(f Facts) bool { return f.Identity == IdentityStandalone && f.List == ListVoters }},
	{Refuse, WasMember, func(f Facts) bool { return f.Identity == IdentityMember && f.isAlone() }},
	{Refuse, OtherService, func(f Facts) bool { return f.Owner == OwnerOtherName }},
	{Refuse, WasDurable, func(f Facts) bool { return f.Owner == OwnerWasDurable }},
	{Refuse, NoLogDisk, func(f Facts) bool { return f.Log == LogDiskMissing }},
	{Refuse, WrongLogDir, func(f Facts) bool { return f.Log == LogElsewhere }},

	// An empty directory looks for its ensemble.
	{Refuse, DataSetAside, func(f Facts) bool { return f.isNew() && !f.listsOthers() && f.SetAside }},
	{Bootstrap, NewEnsemble, func(f Facts) bool {
		return f.isNew() && (!f.listsOthers() || f.Peers == PeersBootstrap)
	}},
	{Refuse, SeveralEnsembles, func(f Facts) bool { return f.isNew() && f.Peers == PeersInEnsembles }},
	{Join, ExistingEnsemble, func(f Facts) bool { return f.isNew() && f.Peers == PeersHaveLeader }},
	{Wait, NoEnsemble, Facts.isNew},

	// The data cannot be used. It is replaced only if other servers have it too.
	{Refuse, OnlyLogStale, func(f Facts) bool { return f.isStale() && f.isAlone() }},
	{Refuse, RepeatedRejoin, func(f Facts) bool { return f.Repeated && f.movesLogAside() }},
	{Rejoin, StaleLog, func(f Facts) bool { return f.isStale() && (f.Peers == PeersHaveLeader || f.Log != 0) }},
	{Wait, UnconfirmedStale, Facts.isStale},
	{Refuse, OnlyLogCorrupt, func(f Facts) bool { return f.Log == LogCorrupt && f.hasOnlyCopy() }},
	{Rejoin, CorruptLog, func(f Facts) bool { return f.Log == LogCorrupt }},
	{Refuse, OnlyLogMissing, func(f Facts) bool { return f.Log == LogEmpty && f.hasOnlyCopy() }},
	{Rejoin, MissingLog, func(f Facts) bool { return f.Log == LogEmpty }},
	{Refuse, NewerDatabase, func(f Facts) bool { return f.Database == DatabaseNewer }},
	{Refuse, OnlyDatabaseWrong, func(f Facts) bool {
		return f.Database == DatabaseMismatch && (f.isFirst() || !f.listsOthers())
	}},
	{Rejoin, WrongDatabase, func(f Facts) bool { return f.Database == DatabaseMismatch && f.Peers == PeersHaveLeader }},
	{Wait, NobodyToRejoin, func(f Facts) bool { return f.Database == DatabaseMismatch }},

	// A server that was restored, recovered or seeded needs no quorum, so it must not start a second ensemble.
	{Fence, RivalEnsemble, func(f Facts) bool { return f.isFirst() && f.Peers == PeersRival }},
	{Fence, OlderSource, func(f Facts) bool { return f.isFirst() && f.Peers == PeersNewer }},
	{Wait, FirstStart, func(f Facts) bool { return f.isFirst() && f.Peers == PeersUnchecked }},
	{Wait, Unreplicated, func(f Facts) bool { return f.isFirst() && f.Imported }},
}

// Decide returns what a server is to do, and why.
func Decide(f Facts) Verdict {
	for _, row := range table {
		if row.applies(f) {
			return Verdict{row.action, row.reason}
		}
	}
	return Verdict{Serve, Sound}
}
