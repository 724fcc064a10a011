package replica

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"

	"gopherwood/internal/engine/admission"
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

// recoverHint ends messages about a server whose data may be the last copy.
const recoverHint = `if a majority of the voters is lost for good, rebuild the ensemble from a surviving data ` +
	`directory with "gopherwood cluster recover"`

// findings are the facts about a directory, with the evidence that messages quote. No decision reads the evidence.
type findings struct {
	admission.Facts
	marker   marker
	log      error
	database string
	aside    string // where data was set aside
	evidence *admission.Evidence
	witness  error // what other servers have said, for Peers and Fault
}

// decide returns the verdict on what has been found so far. If the server must stop, the error says why.
func (d *directory) decide() (admission.Verdict, error) { return d.enforce(&d.findings) }

// check is decide between two steps of a start, when only a verdict that stops the server counts.
func (d *directory) check() error {
	_, err := d.decide()
	return err
}

// stopFor returns the error to stop a running server with. Any goroutine may call it.
func (d *directory) stopFor(fault admission.Fault, witness error) error {
	_, err := d.enforce(&findings{Facts: admission.Facts{Fault: fault}, witness: witness})
	return err
}

// faulted is stopFor for a node.Fault.
func (d *directory) faulted(fault error) error {
	if _, later := errors.AsType[*node.FormatError](fault); later { // the data is sound
		return fmt.Errorf("replica: %w", fault)
	}
	if _, forked := errors.AsType[*node.ForkedError](fault); forked {
		return d.stopFor(admission.FaultForked,
			fmt.Errorf("%w; another server was probably started with an old copy of its data directory", fault))
	}
	return d.stopFor(admission.FaultRolledBack, fault)
}

// errUnmarked says that a verdict could not be stored for the next start.
var errUnmarked = errors.New("replica: cannot write the marker file")

// enforce carries out the verdicts that stop a server. The others are left to the caller.
func (d *directory) enforce(f *findings) (admission.Verdict, error) {
	v := admission.Decide(f.Facts)
	var stop, marking error
	switch v.Action {
	case admission.Refuse:
		stop = d.explain(v.Reason, f)
	case admission.Distrust:
		why := f.witness.Error()
		if v.Reason == admission.WrongSnapshot { // its error also has a remedy, which is outdated by the next start
			why = "its snapshot differs from the majority's state"
		}
		stop, marking = d.explain(v.Reason, f), d.mark(staleFile, why)
	case admission.Fence:
		m := marker{v.Reason, f.witness.Error()}
		stop, marking = d.explainFence(m), d.mark(fencedFile, m.String())
	}
	if marking != nil {
		stop = errors.Join(stop, fmt.Errorf("%w: %w", errUnmarked, marking))
	}
	return v, stop
}

// explain gives the cause and the remedy for a verdict that refuses or distrusts a directory.
func (d *directory) explain(reason admission.Reason, f *findings) error {
	err := cmp.Or(d.explainHistory(reason, f), d.explainIdentity(reason), d.explainLog(reason, f),
		d.explainDatabase(reason, f))
	if err == nil {
		panic(fmt.Sprintf("replica: there is no explanation for %q", reason))
	}
	return err
}

// explainHistory covers what has happened to the directory. Like the next three, it returns nil for other reasons.
func (d *directory) explainHistory(reason admission.Reason, f *findings) error {
	switch reason {
	case admission.RolledBack:
		return fmt.Errorf("replica: %w: %w; start it again, and it moves its log aside and rejoins as a new member "+
			"once the other servers have a leader; %s", ErrRolledBack, f.witness, recoverHint)
	case admission.WrongSnapshot:
		return f.witness
	case admission.Incomplete:
		return fmt.Errorf(`replica: %s is incomplete: "gopherwood cluster recover", "cluster restore" or an import `+
			"was interrupted; run the same command again", d.path)
	case admission.Fenced:
		return d.explainFence(f.marker)
	case admission.DataSetAside:
		if f.evidence != nil {
			return fmt.Errorf("%s is empty, but %s: %s", d.path, f.evidence.What, f.evidence.Remedy)
		}
		return errSetAside(d.path, f.aside)
	case admission.SeveralEnsembles:
		return fmt.Errorf("replica: %w; correct the list, or, if data was imported or restored on several servers, "+
			"keep one server's data and restart the others with empty data directories", f.witness)
	}
	return nil
}

// explainIdentity covers a directory that belongs to another server, service or configuration.
func (d *directory) explainIdentity(reason admission.Reason) error {
	switch reason {
	case admission.NoIdentity:
		return fmt.Errorf("replica: %s contains a Raft log, but its identity file %q is missing; restore that file "+
			"too, or move the directory away to start with an empty one; %s", d.path, identityFile, recoverHint)
	case admission.OtherServer:
		return fmt.Errorf("replica: the data in %s belongs to server %d, this is server %d; check the server id and "+
			"the data directory", d.path, d.id.RaftID.Number(), member.Number(d.server))
	case admission.WasStandalone:
		return fmt.Errorf("replica: the data in %s belongs to a standalone server; to use it in an ensemble, create "+
			"a new directory from it and start all servers, the others with empty directories (gopherwood cluster "+
			"recover; or gopherwood cluster backup, gopherwood cluster restore)", d.path)
	case admission.WasMember:
		return fmt.Errorf("replica: the data in %s belongs to a multi-server ensemble, but only this server is "+
			"configured; list all of them, or use another directory; %s", d.path, recoverHint)
	case admission.OtherService:
		if d.id.first() && lineage.IsRebuilt(d.id.ClusterID) {
			return fmt.Errorf("replica: the data in %s was restored or recovered from service %q, and this is %q; "+
				"check the source. For a deliberate copy, make it again with --rename or RestoreConfig.Name, "+
				"or start once without a name",
				d.path, d.local.Name, d.name)
		}
		return fmt.Errorf("replica: the data in %s belongs to service %q, and this is %q; check the data directory. "+
			"To change the name, start once without one", d.path, d.local.Name, d.name)
	case admission.WasDurable:
		return errDurableHidden(d.path, d.local.Machine, d.machine)
	}
	return nil
}

// explainLog covers a Raft log that cannot be used.
func (d *directory) explainLog(reason admission.Reason, f *findings) error {
	switch reason {
	case admission.NoLogDisk, admission.WrongLogDir:
		return d.logDisk.explain(f.log)
	case admission.OnlyLogStale:
		return fmt.Errorf("replica: the log in %s can't be trusted: %s; list the other servers, and it rejoins "+
			"them; %s", d.path, f.marker.text, recoverHint)
	case admission.RepeatedRejoin:
		why := f.doubt()
		if f.Log == admission.LogCorrupt {
			why = f.log.Error()
		}
		return fmt.Errorf("replica: rejoining has not helped: at least %d logs were moved aside, and this one can't "+
			"be used either: %s. Check the disk, and that all servers compute the same state and digest; then move "+
			"log%s* and log%s* out of %s, and start again", maxLogsAside, why, staleSuffix, damagedSuffix, d.path)
	case admission.OnlyLogCorrupt:
		return errCorruptLog(f.log)
	case admission.OnlyLogMissing:
		return fmt.Errorf("replica: the log in %s is missing; put it back, rebuild the directory (gopherwood cluster "+
			"restore, gopherwood cluster recover), or empty %s to start without data", d.logPath(), d.path)
	}
	return nil
}

// explainDatabase covers a database that does not match the log.
func (d *directory) explainDatabase(reason admission.Reason, f *findings) error {
	switch reason {
	case admission.DatabaseWithoutLog:
		return fmt.Errorf("replica: %w: the database holds a state, but %s has no Raft log; %s",
			ErrDatabaseMismatch, d.path, databaseHint)
	case admission.OnlyDatabaseWrong:
		return fmt.Errorf("replica: %w %s: %s; %s", ErrDatabaseMismatch, d.path, f.database, databaseHint)
	case admission.NewerDatabase:
		return fmt.Errorf("replica: %w %s: %s. To use the restored state, move the database aside on every server "+
			"and start with an empty one; to keep the database's state, move this directory aside, then put the "+
			`former one back or run "gopherwood cluster recover" on that; if only the database is left, pass its `+
			"View to replica.Seed", ErrDatabaseMismatch, d.path, f.database)
	}
	return nil
}

// explainFence gives the cause and the remedy for a fence, at once and at each later start.
func (d *directory) explainFence(m marker) error {
	var remedy string
	switch file := filepath.Join(d.path, fencedFile); m.reason {
	case admission.SecondBootstrap:
		remedy = fmt.Sprintf("To rejoin, add the other servers to its server list, move %s aside and start with an "+
			"empty directory; writes that it has acknowledged alone stay in the old one. To give up the other "+
			"servers' data instead, stop them and empty their directories, and remove %s", d.path, file)
	case admission.OlderSource:
		remedy = fmt.Sprintf("To keep that data, set this server's aside: then it rejoins if a majority of the "+
			`voters has its data, and otherwise "gopherwood cluster recover" rebuilds the ensemble from the newest. `+
			"To leave that data behind instead, remove %s and start again", file)
	default:
		remedy = fmt.Sprintf("Do not delete its data, which may hold writes that the other servers lack: set it "+
			`aside in %s, and start with an otherwise empty directory to join them; "gopherwood cluster doctor" `+
			"then says what is left there. To continue from its data instead, stop all servers and "+
			`run "gopherwood cluster recover --allow-data-loss" on it`, filepath.Join(d.path, asidePrefix))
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
