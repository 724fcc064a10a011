package replica

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/membership"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/vfs"
)

// RestoreConfig says where Restore, Recover or Seed makes a data directory. Dir and ServerID are required.
type RestoreConfig struct {
	Dir      string       // an empty directory, or one that is not there
	ServerID uint16       // of the server that will use it
	Keep     []string     // names of files that may be in Dir, and stay
	Logger   *slog.Logger // default slog.Default()

	// LogDirs are where Recover and Survey look first for a survivor's Raft log, if it had a Config.LogDir that is now
	// mounted elsewhere. The new directory's log is in Dir until its first start.
	LogDirs []string

	// Name is the Config.Name that the new directory belongs to, for a deliberate copy under another name. Default:
	// that of the source. A server with a different name refuses the directory.
	Name string
	// TermFloor is below every Term.Number of the new ensemble, up to MaxTermFloor. For Seed, set it to the highest
	// fencing token that the service has used so far. Terms are also above the milliseconds since the Unix epoch, and
	// above those of the source.
	TermFloor uint64
	// Skip are commands that Recover leaves out, because the state machine panics or hangs on them. That needs
	// AllowDataLoss: later commands may get other results than their clients were told.
	Skip []CommandID
	// Skipping, if not nil, is called for each of them, also in a dry run and without consent.
	Skipping func(Skipped)

	// Change, if not nil, reads the state in the backup, as the state machine's View wrote it, and writes the state that
	// takes its place: with what your clients have to find changed after a step back in time.
	Change func(backup BackupInfo, state io.Reader, changed io.Writer) error
	// DryRun checks the source, and Dir if there is one, and writes nothing.
	DryRun bool
	// AllowDataLoss lets Recover use a survivor that is known to lack acknowledged writes (Survivor.Loss). It also
	// accepts the loss of all that the source lacks: of newer or unrelated data that was set aside in Dir, or that other
	// servers hold.
	AllowDataLoss bool
	// LeftBehind, if not nil, is called for each directory that was set aside in Dir and holds data that the source lacks.
	LeftBehind func(LeftBehind)

	fs        vfs.FS               // nil: the operating system's
	end       func(*lineage.Point) // nil: the source says where it ends
	member    func(uint16)         // nil: nobody asks
	rollsBack bool
}

// AmendEnd is for this module's commands. They know the zxid at which the state ends, and may roll it forward in Change.
func (c *RestoreConfig) AmendEnd(amend func(*lineage.Point)) { c.end = amend }

// NoteMembers is for this module's commands. Restore calls note with each server of the backup's ensemble.
func (c *RestoreConfig) NoteMembers(note func(server uint16)) { c.member = note }

// RollBack is for this module's commands. It is AllowDataLoss, except beside unrelated data.
func (c *RestoreConfig) RollBack() { c.rollsBack = true }

// descent is the lineage that a rebuilt ensemble records for its source.
func (c *RestoreConfig) descent(source lineage.Lineage) func() lineage.Lineage {
	return func() lineage.Lineage {
		last := source.Last()
		if last.Consent = c.AllowDataLoss || c.rollsBack; c.end != nil {
			c.end(&last.End)
		}
		return source.Ancestors().Then(last)
	}
}

// KeepOn is like Config.KeepOn, for source and target.
func (c *RestoreConfig) KeepOn(fs vfs.FS) { c.fs = fs }

func (c *RestoreConfig) disk() vfs.FS {
	if c.fs == nil {
		return vfs.OS()
	}
	return c.fs
}

func (c *RestoreConfig) validate(what string) error {
	switch err := peer.CheckName(c.Name); {
	case err != nil:
		return fmt.Errorf("the name %w", err)
	case c.TermFloor > MaxTermFloor:
		return fmt.Errorf("TermFloor is %d, and the limit is %d", c.TermFloor, uint64(MaxTermFloor))
	case len(c.Skip) > 0 && what != "recover":
		return errors.New("only Recover can skip commands")
	}
	return nil
}

// termAfter returns the term at which a new ensemble begins, if its source was in a term at some time. Terms are
// fencing tokens, so it is above all that the source can have reached since.
func (c *RestoreConfig) termAfter(term uint64, then time.Time) uint64 {
	return lineage.TermFloor(term, c.TermFloor, then, time.Now())
}

// take makes the directory that c names this process's own, sees that nothing is in it, and marks it as
// incomplete until begins has succeeded. source is nil for data that is from no ensemble.
func (c *RestoreConfig) take(what string, source func() lineage.Lineage) (*directory, error) {
	if (c.Dir == "" || c.ServerID == 0) && !c.DryRun {
		return nil, fmt.Errorf("replica: %s: Dir and ServerID are required", what)
	}
	if err := c.validate(what); err != nil {
		return nil, fmt.Errorf("replica: %s: %w", what, err)
	}
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	d := &directory{fs: c.disk(), path: c.Dir, server: c.ServerID, alone: true, dryRun: c.DryRun, logger: c.Logger}
	d.name = c.Name
	if c.Dir == "" {
		return d, nil
	}
	err := d.mustBeEmpty(c.Keep) // before the lock, too: a wrong target stays untouched
	if err == nil && source != nil {
		err = c.checkSetAside(source())
	}
	if err != nil || c.DryRun {
		return d, err
	}
	if err := d.take(fmt.Sprintf("%s, process %d", what, os.Getpid())); errors.Is(err, vfs.ErrLocked) {
		return nil, fmt.Errorf("%w; stop that server first", err)
	} else if err != nil {
		return nil, err
	}
	err = d.mustBeEmpty(c.Keep)
	if err == nil {
		err = d.mark(incompleteFile, "an interrupted "+what+" left it incomplete")
	}
	if err != nil {
		d.release()
		return nil, err
	}
	return d, nil
}

// Restore makes a data directory out of a backup, for a server that is not running. Started with it, the server is the
// only member of a new ensemble that has the old state.
//
// To restore an ensemble of several: stop all of its servers and put their directories aside; Restore to one server;
// start all, the others with empty directories, configured as ever. The others join the restored one, get the state,
// and become voters as soon as all of them are there.
//
// Put a Durable state machine's database aside too, on every server. The restored server fails to start with
// ErrDatabaseMismatch if its database is newer than the backup, or another ensemble's. Those of the others are overwritten.
//
// Indexes and time stamps go on from those of the backup, so indexes repeat. Terms continue above all that the former
// ensemble can have reached, provided that this machine's clock is right. Servers of the former ensemble hold a history
// that this one left: they stop with ErrFenced when they reach it. So does the restored server, at its first start, if
// the former ensemble still has a quorum, or a server holds newer data. Such data in a subdirectory of c.Dir whose name
// begins with "old" is ErrDataLoss. An interrupted Restore leaves a directory that Start refuses and Restore accepts.
func Restore(c RestoreConfig, backup io.Reader) (BackupInfo, error) {
	return restore(c, backup, raftlog.Identity{}, localState{})
}

// RestoreFile is Restore from a backup file, or from a snapshot file that a server has retained (Config.RetainSnapshots).
// Leave a snapshot file in its log directory: that says which ensemble is to be fenced.
func RestoreFile(c RestoreConfig, name string) (BackupInfo, error) {
	f, err := vfs.ReadOnly(c.disk()).Open(name)
	if err != nil {
		return BackupInfo{}, fmt.Errorf("replica: restore: %w", err)
	}
	defer f.Close()
	owner, _ := raftlog.Owner(c.disk(), filepath.Dir(name)) // zero outside a log directory
	local, _ := readLocal(vfs.ReadOnly(c.disk()), filepath.Join(name, "..", ".."))
	return restore(c, f, owner, local)
}

// restore goes by owner and its local state if the file does not say whose it is.
func restore(c RestoreConfig, backup io.Reader, owner raftlog.Identity, local localState) (BackupInfo, error) {
	info, s, err := readBackup(backup)
	if err != nil {
		return BackupInfo{}, err
	}
	defer s.Close()
	if cluster, server := splitOwner(owner); info.Ensemble == "" && cluster != 0 {
		info.Ensemble, info.Server = fmt.Sprintf("%016x", cluster), server
		info.Ancestors, info.Name = local.Ancestors, local.Name
	}
	old, err := strconv.ParseUint(info.Ensemble, 16, 64)
	if err != nil {
		old = clusterOfVoters(s.Meta().GetConfState())
	}
	if conf := s.Meta().GetConfState(); c.member != nil {
		for _, id := range slices.Concat(conf.GetVoters(), conf.GetVotersOutgoing(), conf.GetLearners()) {
			c.member(member.ID(id).Server())
		}
	}
	replicas, err := node.ReadState(s)
	if err != nil {
		return BackupInfo{}, fmt.Errorf("replica: restore: %w", err)
	}
	if replicas.IsCheckpoint() {
		return BackupInfo{}, errCheckpointFile
	}
	source := c.descent(lineage.Of(info.Ancestors, old, lineage.Point{Term: info.Term, Index: info.Index, TimeMs: replicas.TimeMs()}))
	d, err := c.take("restore", source)
	if err != nil {
		return BackupInfo{}, err
	}
	defer d.release()
	state := func(w io.Writer) error {
		checked := &checkedReader{r: s} // Change may ignore an error
		if c.Change != nil {
			if err := c.Change(info, checked, w); err != nil {
				return err
			}
			w = io.Discard // the end mark carries the check of the whole
		}
		_, err := io.Copy(w, checked)
		return err
	}
	if d.machine = info.Machine; info.Time.IsZero() {
		info.Time = timeOf(replicas.TimeMs())
	}
	d.name = cmp.Or(d.name, info.Name)
	err = d.begins(&beginning{
		source: source, replicas: replicas, index: info.Index, term: info.Term, state: state,
		currentTerm: c.termAfter(info.Term, info.Time),
	})
	if err != nil {
		return BackupInfo{}, fmt.Errorf("replica: restore: %w", err)
	}
	c.Logger.Info("backup restored", "dir", c.Dir, "server", member.Number(c.ServerID), "index", info.Index, "dry_run", c.DryRun)
	return info, nil
}

// Seed makes a data directory whose state machine begins with a state of your own, for a server that is not running:
// one that has moved here from another service, say. state writes what the state machine's Restore will read. Seed one
// server, and start the others with empty directories. If the service hands out fencing tokens, set c.TermFloor.
//
// If Config.Peers names other voters, the server applies no command and reports no leader until a majority of the
// configured voters has joined it; Status.Forming says what it waits for. So if several servers were seeded, at most one of
// the states is ever changed.
func Seed(c RestoreConfig, state func(io.Writer) error) error {
	d, err := c.take("seed", nil)
	if err != nil {
		return err
	}
	defer d.release()
	b := &beginning{replicas: &node.State{}, index: node.BootstrapIndex + 1, state: state}
	// The snapshot has the term, so that a restore of that file keeps the floor.
	b.term = c.termAfter(node.BootstrapTerm, time.Time{})
	if err := d.begins(b); err != nil {
		return fmt.Errorf("replica: seed: %w", err)
	}
	c.Logger.Info("data directory seeded with its initial state", "dir", c.Dir, "server", member.Number(c.ServerID))
	return nil
}

// reform makes the servers that were configured voters again, once all of them have joined the one that was restored
// and leads. A call of Reconfigure ends it, and another voter does for good: from then on the server is a member like
// any other. A seeded server needs only a majority of them: see hold.
func (r *Replica) reform() {
	if r.node.Held() {
		r.hold.step()
		return
	}
	if len(r.node.ConfState().GetVoters()) > 1 {
		r.reformed()
		return
	}
	if r.shapedIn != 0 || !r.node.Leadership().Mine || len(r.cfg.Peers) == 1 {
		return
	}
	var target []peer.Member
	for _, m := range r.ensemble() { // others may have joined since
		if _, ok := r.cfg.Peers[m.ServerID]; !ok {
			target = append(target, peerMembers([]Member{m})...)
		}
	}
	for _, server := range slices.Sorted(maps.Keys(r.cfg.Peers)) {
		if r.cfg.observes(server) && r.lists.members[server].Role == membership.None && r.cfg.voters() > 1 {
			continue // the voters don't wait for it
		}
		target = append(target, peer.Member{ServerID: server, PeerAddr: r.cfg.Peers[server], Observer: r.cfg.observes(server)})
	}
	switch err := r.node.Reconfigure(target); {
	case err != nil:
	case r.node.Changed(): // nothing is left to be changed: the others only observe
		r.reformed()
	default:
		r.log.Info("all servers have joined the restored server; promoting them to voters", "servers", len(target))
	}
}

// reformed makes a server that was restored a member like any other.
func (r *Replica) reformed() {
	r.dir.id.Restored, r.dir.id.Bootstrap = false, nil
	if err := r.dir.save(); err != nil {
		r.log.Warn("the ensemble is complete again after the restore, but the identity file could not be updated; the next start will retry", "error", err)
	}
}
