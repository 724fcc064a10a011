package datadir

import (
	"errors"
	"fmt"
	"path/filepath"

	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/member"
)

// ErrFenced says that a server must not run, because its data directory holds another history than the ensemble at the
// addresses in Config.Peers. It keeps its data, and refuses to start until an operator decides.
var ErrFenced = errors.New("this server is fenced")

// ErrRolledBack says that a server has stopped because its data directory is an old copy. At the next start it moves
// its log aside and rejoins as a new member, once the other servers have a leader.
var ErrRolledBack = errors.New("this server's data directory was rolled back to an older state")

// RecoverHint ends messages about a server whose data may be the last copy.
const RecoverHint = `if a majority of the voters is lost for good, rebuild the ensemble from a surviving data ` +
	`directory with "gopherwood cluster recover"`

// findings are the facts about a directory, with the evidence that messages quote. No decision reads the evidence.
type findings struct {
	Facts
	marker       marker
	log          error
	database     string
	SetAsidePath string // where data was set aside
	Evidence     *Evidence
	PeerEvidence error // what other servers have said, for Peers and Fault
}

// Decide returns the verdict on what has been found so far. If the server must stop, the error says why.
func (d *Dir) Decide() (Verdict, error) { return d.enforce(&d.Findings) }

// Check is Decide between two steps of a start, when only a verdict that stops the server counts.
func (d *Dir) Check() error {
	_, err := d.Decide()
	return err
}

// StopFor returns the error to stop a running server with. Any goroutine may call it.
func (d *Dir) StopFor(fault Fault, witness error) error {
	_, err := d.enforce(&findings{Facts: Facts{Fault: fault}, PeerEvidence: witness})
	return err
}

// Faulted is StopFor for a node.Fault.
func (d *Dir) Faulted(fault error) error {
	if _, later := errors.AsType[*node.FormatError](fault); later { // the data is sound
		return fmt.Errorf("replica: %w", fault)
	}
	if _, forked := errors.AsType[*node.ForkedError](fault); forked {
		return d.StopFor(FaultForked,
			fmt.Errorf("%w; another server was probably started with an old copy of its data directory", fault))
	}
	return d.StopFor(FaultRolledBack, fault)
}

// ErrUnmarked says that a verdict could not be stored for the next start.
var ErrUnmarked = errors.New("replica: cannot write the marker file")

// enforce carries out the verdicts that stop a server. The others are left to the caller.
func (d *Dir) enforce(f *findings) (Verdict, error) {
	v := Decide(f.Facts)
	var stop, marking error
	switch v.Action {
	case Refuse:
		stop = d.explain(v.Reason, f)
	case Distrust:
		why := f.PeerEvidence.Error()
		if v.Reason == WrongSnapshot { // its error also has a remedy, which is outdated by the next start
			why = "its snapshot differs from the majority's state"
		}
		stop, marking = d.explain(v.Reason, f), d.mark(StaleFile, why)
	case Fence:
		m := marker{v.Reason, f.PeerEvidence.Error()}
		stop, marking = d.explainFence(m), d.mark(fencedFile, m.String())
	}
	if marking != nil {
		stop = errors.Join(stop, fmt.Errorf("%w: %w", ErrUnmarked, marking))
	}
	return v, stop
}

// explain gives the cause and the remedy for a verdict that refuses or distrusts a directory.
func (d *Dir) explain(reason Reason, f *findings) error {
	switch reason {
	// What has happened to the directory.
	case RolledBack:
		return fmt.Errorf("replica: %w: %w; start it again, and it moves its log aside and rejoins as a new member "+
			"once the other servers have a leader; %s", ErrRolledBack, f.PeerEvidence, RecoverHint)
	case WrongSnapshot:
		return f.PeerEvidence
	case Incomplete:
		return fmt.Errorf(`replica: %s is incomplete: "gopherwood cluster recover", "cluster restore" or an import `+
			"was interrupted; run the same command again", d.Path)
	case Fenced:
		return d.explainFence(f.marker)
	case DataSetAside:
		if f.Evidence != nil {
			return fmt.Errorf("%s is empty, but %s: %s", d.Path, f.Evidence.What, f.Evidence.Remedy)
		}
		return errSetAside(d.Path, f.SetAsidePath)
	case SeveralEnsembles:
		return fmt.Errorf("replica: %w; correct the list, or, if data was imported or restored on several servers, "+
			"keep one server's data and restart the others with empty data directories", f.PeerEvidence)

	// The directory belongs to another server, service or configuration.
	case NoIdentity:
		return fmt.Errorf("replica: %s contains a Raft log, but its identity file %q is missing; restore that file "+
			"too, or move the directory away to start with an empty one; %s", d.Path, IdentityFile, RecoverHint)
	case OtherServer:
		return fmt.Errorf("replica: the data in %s belongs to server %d, this is server %d; check the server id and "+
			"the data directory", d.Path, d.ID.RaftID.Number(), member.Number(d.Server))
	case WasStandalone:
		return fmt.Errorf("replica: the data in %s belongs to a standalone server; to use it in an ensemble, create "+
			"a new directory from it and start all servers, the others with empty directories (gopherwood cluster "+
			"recover; or gopherwood cluster backup, gopherwood cluster restore)", d.Path)
	case WasMember:
		return fmt.Errorf("replica: the data in %s belongs to a multi-server ensemble, but only this server is "+
			"configured; list all of them, or use another directory; %s", d.Path, RecoverHint)
	case OtherService:
		if d.ID.IsSoleFirst() && lineage.IsRebuilt(d.ID.ClusterID) {
			return fmt.Errorf("replica: the data in %s was restored or recovered from service %q, and this is %q; "+
				"check the source. For a deliberate copy, make it again with --rename or RestoreConfig.Name, "+
				"or start once without a name",
				d.Path, d.Local.Name, d.Name)
		}
		return fmt.Errorf("replica: the data in %s belongs to service %q, and this is %q; check the data directory. "+
			"To change the name, start once without one", d.Path, d.Local.Name, d.Name)
	case WasDurable:
		return ErrDurableHidden(d.Path, d.Local.Machine, d.Machine)
	}
	return d.explainStorage(reason, f)
}

// explainStorage is explain for the verdicts on the Raft log and the database.
func (d *Dir) explainStorage(reason Reason, f *findings) error {
	switch reason {
	// The Raft log cannot be used.
	case NoLogDisk, WrongLogDir:
		return d.explainLogDir(f.log)
	case OnlyLogStale:
		return fmt.Errorf("replica: the log in %s can't be trusted: %s; list the other servers, and it rejoins "+
			"them; %s", d.Path, f.marker.text, RecoverHint)
	case RepeatedRejoin:
		why := f.Doubt()
		if f.Log == LogCorrupt {
			why = f.log.Error()
		}
		return fmt.Errorf("replica: rejoining has not helped: at least %d logs were moved aside, and this one can't "+
			"be used either: %s. Check the disk, and that all servers compute the same state and digest; then move "+
			"log%s* and log%s* out of %s, and start again", maxLogsAside, why, staleSuffix, damagedSuffix, d.Path)
	case OnlyLogCorrupt:
		return errCorruptLog(f.log)
	case OnlyLogMissing:
		return fmt.Errorf("replica: the log in %s is missing; put it back, rebuild the directory (gopherwood cluster "+
			"restore, gopherwood cluster recover), or empty %s to start without data", d.logPath(), d.Path)

	// The database does not match the log.
	case DatabaseWithoutLog:
		return fmt.Errorf("replica: %w: the database holds a state, but %s has no Raft log; %s",
			ErrDatabaseMismatch, d.Path, DatabaseHint)
	case OnlyDatabaseWrong:
		return fmt.Errorf("replica: %w %s: %s; %s", ErrDatabaseMismatch, d.Path, f.database, DatabaseHint)
	case NewerDatabase:
		return fmt.Errorf("replica: %w %s: %s. To use the restored state, move the database aside on every server "+
			"and start with an empty one; to keep the database's state, move this directory aside, then put the "+
			`former one back or run "gopherwood cluster recover" on that; if only the database is left, pass its `+
			"View to replica.Seed", ErrDatabaseMismatch, d.Path, f.database)
	}
	panic(fmt.Sprintf("replica: there is no explanation for %q", reason))
}

// explainFence gives the cause and the remedy for a fence, at once and at each later start.
func (d *Dir) explainFence(m marker) error {
	var remedy string
	switch file := filepath.Join(d.Path, fencedFile); m.reason {
	case SecondBootstrap:
		remedy = fmt.Sprintf("To rejoin, add the other servers to its server list, move %s aside and start with an "+
			"empty directory; writes that it has acknowledged alone stay in the old one. To give up the other "+
			"servers' data instead, stop them and empty their directories, and remove %s", d.Path, file)
	case OlderSource:
		remedy = fmt.Sprintf("To keep that data, set this server's aside: then it rejoins if a majority of the "+
			`voters has its data, and otherwise "gopherwood cluster recover" rebuilds the ensemble from the newest. `+
			"To leave that data behind instead, remove %s and start again", file)
	default:
		remedy = fmt.Sprintf("Do not delete its data, which may hold writes that the other servers lack: set it "+
			`aside in %s, and start with an otherwise empty directory to join them; "gopherwood cluster doctor" `+
			"then says what is left there. To continue from its data instead, stop all servers and "+
			`run "gopherwood cluster recover --allow-data-loss" on it`, filepath.Join(d.Path, asidePrefix))
	}
	return fmt.Errorf("replica: %w: %s. %s", ErrFenced, m.text, remedy)
}

func errCorruptLog(damage error) error {
	return fmt.Errorf(`replica: %w; "gopherwood cluster recover" salvages what precedes the corruption, and `+
		`"gopherwood cluster restore" takes a backup`, damage)
}

// errSetAside keeps a server that needs no others from bootstrapping an empty ensemble.
func errSetAside(dir, aside string) error {
	if raftlog.IsSegmentDir(filepath.Base(aside)) {
		return fmt.Errorf("replica: %s is empty, but the log directory holds the Raft log %s. Mount the data "+
			"directory that belongs to it, or check both settings; to start without data, move that log elsewhere",
			dir, aside)
	}
	return fmt.Errorf(`replica: %s is empty, but data was set aside in %s. To continue from it, run "gopherwood `+
		`cluster recover %[2]s --data-dir %[1]s", or restore a backup; to start without data, move it out of the `+
		"data directory", dir, aside)
}

// ErrDurableHidden is for a state machine that is not Durable, and the log of one that was.
func ErrDurableHidden(dir, was, is string) error {
	return fmt.Errorf("replica: %w: %s belongs to a Durable state machine (%s), and %s is not Durable, so commands would be applied twice; %s. "+
		"To keep the state in memory from now on, start with an empty data directory if other members have the state, or else restore a backup",
		ErrDatabaseMismatch, dir, was, is, fsm.DurableHint)
}
