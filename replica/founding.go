package replica

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/vfs"
)

// A directory comes to belong to an ensemble in one of three ways: found, join and begins. Each makes a log, and then
// writes the identity that makes it count.

// found makes the server a first voter of the ensemble that those incarnations form.
func (d *directory) found(ids []member.ID) error {
	d.id.ClusterID, d.id.Bootstrap = clusterOf(ids), ids
	if err := d.freshLog(); err != nil {
		return err
	}
	first := &pb.SnapshotMetadata{Index: new(uint64(node.BootstrapIndex)), Term: new(uint64(node.BootstrapTerm)), ConfState: founders(ids)}
	if err := d.begin(first); err != nil {
		return fmt.Errorf("replica: %w", err)
	}
	d.logger.Info("ensemble bootstrapped", "servers", len(ids), "cluster", fmt.Sprintf("%016x", d.id.ClusterID))
	return d.save()
}

// join makes the server somebody who waits to be let into an ensemble: an empty log, no configuration, no vote.
func (d *directory) join(cluster uint64) error {
	d.id.ClusterID = cluster
	if err := d.freshLog(); err != nil {
		return err
	}
	d.logger.Info("the ensemble already exists; this server joins it as a new member", "cluster", fmt.Sprintf("%016x", cluster))
	return d.save()
}

// mustBeEmpty refuses a directory in which there is anything but the lock, what is to be kept or was set aside, and
// what an interrupted begins has left: to make a new log is to remove what is in its place.
func (d *directory) mustBeEmpty(keep []string) error {
	names, err := d.fs.List(d.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("replica: data directory: %w", err)
	}
	allowed := append([]string{lockName, "lost+found", incompleteFile + ".tmp"}, keep...)
	if slices.Contains(names, incompleteFile) || d.neverFormed() {
		allowed = append(allowed, incompleteFile, "log", identityFile, identityFile+".tmp", localFile, localFile+".tmp", predecessorsFile, predecessorsFile+".tmp")
	} else if slices.Contains(names, identityFile) {
		return fmt.Errorf("replica: %s already contains a server's data; move it away, or restore to an empty directory", d.path)
	}
	for _, name := range names {
		if !slices.Contains(allowed, name) && !strings.HasPrefix(name, asidePrefix) && !isLogDir(d.fs, filepath.Join(d.path, name)) {
			return fmt.Errorf("replica: %s is not empty (it contains %s); restore to an empty directory or a new one", d.path, name)
		}
	}
	return nil
}

// neverFormed reports whether a server has started with the directory, and has found no ensemble.
func (d *directory) neverFormed() bool {
	id, _ := readIdentity(vfs.ReadOnly(d.fs), d.path) // one that can't be read counts as data
	return id != nil && !id.formed()
}

// beginning is what the log of a new ensemble begins with.
type beginning struct {
	source       func() lineage.Lineage                        // where the data are from, once state has run; nil: nowhere
	index, term  uint64                                        // of the snapshot
	currentTerm  uint64                                        // of its hard state, if above term
	replicas     *node.State                                   // the replicas' part of it
	state        func(io.Writer) error                         // writes the state machine's; nil: the empty state at node.BootstrapIndex
	entries      func(write func(*raftlog.Record) error) error // what follows it; nil: nothing
	predecessors []node.Predecessor                            // whose logs those entries are from
}

// begins makes the server the only founder of a new ensemble. The log is closed again. Unless it succeeds, the directory
// stays marked as incomplete: a server started with it must not take it for a new, empty one.
func (d *directory) begins(b *beginning) error {
	if d.dryRun {
		if b.state == nil {
			return nil
		}
		return writeStateChecked(io.Discard, b.state)
	}
	id, err := newIdentity(d.server)
	if err != nil {
		return err
	}
	id.Bootstrap, id.ClusterID, id.Restored = []member.ID{id.RaftID}, clusterOf([]member.ID{id.RaftID}), true
	if b.source != nil {
		id.ClusterID = lineage.Successor(b.source().Last().Ensemble, time.Now().UnixMilli(), uint64(id.RaftID))
	}
	d.id = *id
	if err := d.freshLog(); err != nil {
		return err
	}
	if err = errors.Join(d.fill(b), d.closeLog()); err == nil && len(b.predecessors) > 0 {
		err = d.savePredecessors(b.predecessors)
	}
	if err == nil && b.source != nil {
		d.local.Ancestors = b.source().String()
	}
	if err == nil {
		err = d.save()
	}
	if err != nil {
		return errors.Join(err, d.clearLog(), d.fs.Remove(d.logPath()))
	}
	return d.unmark(incompleteFile)
}

// fill writes a beginning into an empty log.
func (d *directory) fill(b *beginning) (err error) {
	first := &pb.SnapshotMetadata{Index: &b.index, Term: &b.term, ConfState: founders(d.id.Bootstrap)}
	if b.state == nil {
		err = d.begin(first)
	} else {
		err = d.writeFirst(first, b.replicas.Refound(d.id.RaftID), b.state)
	}
	if err == nil && b.entries != nil {
		err = b.entries(d.write)
	}
	if err != nil || b.currentTerm <= b.term {
		return err
	}
	last, err := d.log.LastIndex()
	if err != nil {
		return err
	}
	return d.write(&raftlog.Record{HardState: &pb.HardState{Term: &b.currentTerm, Vote: new(uint64(0)), Commit: &last}})
}

// writeFirst writes a log that begins with a snapshot.
func (d *directory) writeFirst(first *pb.SnapshotMetadata, replicas []byte, state func(io.Writer) error) error {
	w, err := d.log.CreateSnapshot(first)
	if err != nil {
		return err
	}
	if _, err = w.Write(replicas); err == nil {
		err = writeStateChecked(w, state)
	}
	if err != nil {
		return errors.Join(err, w.Abort())
	}
	if err := w.Commit(); err != nil {
		return err
	}
	return d.begin(first)
}

// begin writes the first record of a log: all before it is in that snapshot.
func (d *directory) begin(snapshot *pb.SnapshotMetadata) error {
	return d.write(&raftlog.Record{
		Snapshot:  snapshot,
		HardState: &pb.HardState{Term: snapshot.Term, Vote: new(uint64(0)), Commit: snapshot.Index},
	})
}

// write appends a record durably.
func (d *directory) write(r *raftlog.Record) error {
	w := d.log.Writer()
	if err := w.Write([]*raftlog.Record{r}); err != nil {
		return err
	}
	if err := w.Sync(); err != nil {
		return err
	}
	d.log.Stable(r)
	return nil
}

// founders is the first configuration of an ensemble, for raft.
func founders(ids []member.ID) *pb.ConfState {
	cs := &pb.ConfState{}
	for _, id := range ids {
		cs.Voters = append(cs.Voters, uint64(id))
	}
	return cs
}

// clusterOf is the name of the ensemble that was formed by those incarnations.
func clusterOf(ids []member.ID) uint64 {
	h := fnv.New64a()
	for _, id := range ids {
		h.Write(binary.LittleEndian.AppendUint64(nil, uint64(id)))
	}
	return h.Sum64() | 1
}

// clusterOfVoters is the name of the ensemble with this configuration, if its voters are still those that formed it.
func clusterOfVoters(cs *pb.ConfState) uint64 {
	var ids []member.ID
	for _, id := range slices.Sorted(slices.Values(cs.GetVoters())) {
		ids = append(ids, member.ID(id))
	}
	return clusterOf(ids)
}
