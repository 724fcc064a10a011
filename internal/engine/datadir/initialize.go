package datadir

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"io/fs"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/vfs"
)

// A directory comes to belong to an ensemble in one of three ways: Bootstrap, Join and Initialize. Each makes a log,
// and then writes the identity that makes it count.

// Bootstrap makes the server a first voter of the ensemble that those incarnations form.
func (d *Dir) Bootstrap(ids []member.ID) error {
	d.ID.ClusterID, d.ID.Bootstrap = clusterOf(ids), ids
	if err := d.freshLog(); err != nil {
		return err
	}
	first := &pb.SnapshotMetadata{Index: new(uint64(node.BootstrapIndex)), Term: new(uint64(node.BootstrapTerm)), ConfState: votersOf(ids)}
	if err := d.writeStart(first); err != nil {
		return fmt.Errorf("replica: %w", err)
	}
	d.Logger.Info("ensemble bootstrapped", "servers", len(ids), "cluster", fmt.Sprintf("%016x", d.ID.ClusterID))
	return d.Save()
}

// Join makes the server somebody who waits to be let into an ensemble: an empty log, no configuration, no vote.
func (d *Dir) Join(cluster uint64) error {
	d.ID.ClusterID = cluster
	if err := d.freshLog(); err != nil {
		return err
	}
	d.Logger.Info("the ensemble already exists; this server joins it as a new member", "cluster", fmt.Sprintf("%016x", cluster))
	return d.Save()
}

// MustBeEmpty refuses a directory in which there is anything but the lock, what is to be kept or was set aside, and
// what an interrupted Initialize has left: to make a new log is to remove what is in its place.
func (d *Dir) MustBeEmpty(keep []string) error {
	names, err := d.FS.List(d.Path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("replica: data directory: %w", err)
	}
	allowed := append([]string{incompleteFile + ".tmp"}, keep...)
	if slices.Contains(names, incompleteFile) || d.neverFormed() {
		allowed = append(allowed, incompleteFile, "log", IdentityFile, IdentityFile+".tmp", localFile, localFile+".tmp", predecessorsFile, predecessorsFile+".tmp")
	} else if slices.Contains(names, IdentityFile) {
		return fmt.Errorf("replica: %s already contains a server's data; move it away, or restore to an empty directory", d.Path)
	}
	for _, name := range names {
		if !slices.Contains(allowed, name) && !isNoData(d.FS, d.Path, name) {
			return fmt.Errorf("replica: %s is not empty (it contains %s); restore to an empty directory or a new one", d.Path, name)
		}
	}
	return nil
}

// neverFormed reports whether a server has started with the directory, and has found no ensemble.
func (d *Dir) neverFormed() bool {
	id, _ := readIdentity(vfs.ReadOnly(d.FS), d.Path) // one that can't be read counts as data
	return id != nil && !id.Formed()
}

// Contents is what the log of a new ensemble begins with.
type Contents struct {
	Source       func() lineage.Lineage                        // the data's source, once State has run; nil: none
	Index, Term  uint64                                        // of the snapshot
	CurrentTerm  uint64                                        // of its hard state, if above Term
	Replicas     *node.State                                   // the replicas' part of it
	State        func(io.Writer) error                         // writes the state machine's; nil: the empty state at node.BootstrapIndex
	Entries      func(write func(*raftlog.Record) error) error // what follows it; nil: nothing
	Predecessors []node.Predecessor                            // whose logs those entries are from
}

// Initialize makes the server the only founder of a new ensemble. The log is closed again. Unless it succeeds, the directory
// stays marked as incomplete: a server started with it must not take it for a new, empty one.
func (d *Dir) Initialize(b *Contents) error {
	if d.DryRun {
		if b.State == nil {
			return nil
		}
		return fsm.WriteStateChecked(io.Discard, b.State)
	}
	id := newIdentity(d.Server)
	id.Bootstrap, id.ClusterID, id.Restored = []member.ID{id.RaftID}, clusterOf([]member.ID{id.RaftID}), true
	if b.Source != nil {
		id.ClusterID = lineage.Successor(b.Source().Last().Ensemble, time.Now().UnixMilli(), uint64(id.RaftID))
	}
	d.ID = id
	if err := d.freshLog(); err != nil {
		return err
	}
	err := errors.Join(d.fill(b), d.CloseLog())
	if err == nil && len(b.Predecessors) > 0 {
		err = d.savePredecessors(b.Predecessors)
	}
	if err == nil && b.Source != nil {
		d.Local.Ancestors = b.Source().String()
	}
	if err == nil {
		err = d.Save()
	}
	if err != nil {
		return errors.Join(err, d.clearLog(), d.FS.Remove(d.logPath()))
	}
	return d.unmark(incompleteFile)
}

// fill writes the contents into an empty log.
func (d *Dir) fill(b *Contents) (err error) {
	first := &pb.SnapshotMetadata{Index: &b.Index, Term: &b.Term, ConfState: votersOf(d.ID.Bootstrap)}
	if b.State == nil {
		err = d.writeStart(first)
	} else {
		err = d.writeFirst(first, b.Replicas.Refound(d.ID.RaftID), b.State)
	}
	if err == nil && b.Entries != nil {
		err = b.Entries(d.write)
	}
	if err != nil || b.CurrentTerm <= b.Term {
		return err
	}
	last, _ := d.Log.LastIndex() // it never fails
	return d.write(&raftlog.Record{HardState: &pb.HardState{Term: &b.CurrentTerm, Vote: new(uint64(0)), Commit: &last}})
}

// writeFirst writes a log that begins with a snapshot.
func (d *Dir) writeFirst(first *pb.SnapshotMetadata, replicas []byte, state func(io.Writer) error) error {
	w, err := d.Log.CreateSnapshot(first)
	if err != nil {
		return err
	}
	if _, err = w.Write(replicas); err == nil {
		err = fsm.WriteStateChecked(w, state)
	}
	if err != nil {
		return errors.Join(err, w.Abort())
	}
	if err := w.Commit(); err != nil {
		return err
	}
	return d.writeStart(first)
}

// writeStart writes the first record of a log: all before it is in that snapshot.
func (d *Dir) writeStart(snapshot *pb.SnapshotMetadata) error {
	return d.write(&raftlog.Record{
		Snapshot:  snapshot,
		HardState: &pb.HardState{Term: snapshot.Term, Vote: new(uint64(0)), Commit: snapshot.Index},
	})
}

// write appends a record durably.
func (d *Dir) write(r *raftlog.Record) error {
	w := d.Log.Writer()
	if err := w.Write([]*raftlog.Record{r}); err != nil {
		return err
	}
	if err := w.Sync(); err != nil {
		return err
	}
	d.Log.Stable(r)
	return nil
}

// votersOf is the first configuration of an ensemble, for raft.
func votersOf(ids []member.ID) *pb.ConfState {
	cs := &pb.ConfState{}
	for _, id := range ids {
		cs.Voters = append(cs.Voters, uint64(id))
	}
	return cs
}

// clusterOf is the name of the ensemble that was formed by those incarnations.
func clusterOf[ID ~uint64](ids []ID) uint64 {
	h := fnv.New64a()
	for _, id := range ids {
		h.Write(binary.LittleEndian.AppendUint64(nil, uint64(id)))
	}
	return h.Sum64() | 1
}

// ClusterOfVoters is the name of the ensemble with this configuration, if its voters are still those that formed it.
func ClusterOfVoters(cs *pb.ConfState) uint64 {
	return clusterOf(slices.Sorted(slices.Values(cs.GetVoters())))
}
