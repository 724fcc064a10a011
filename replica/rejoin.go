package replica

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"gopherwood/internal/engine/admission"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/member"
)

// Logs that were moved aside have one of these suffixes, and then the time.
const (
	staleSuffix   = ".stale-"
	damagedSuffix = ".damaged-"
)

// rejoin moves the log aside, and gives the server a new incarnation with an empty log, which joins its ensemble as a
// learner. If the process dies in between, the next one finds no log, and gets here again.
func (d *directory) rejoin(reason admission.Reason) error {
	err := d.closeLog()
	if d.log = nil; err != nil {
		return fmt.Errorf("replica: %w", err)
	}
	if err := d.retireLog(reason); err != nil {
		return err
	}
	if err := d.renew(); err != nil {
		return err
	}
	f := &d.findings
	if f.Marker == admission.MarkerStale {
		if err := d.unmark(staleFile); err != nil {
			return err
		}
	}
	f.Marker, f.Log, f.Database = 0, 0, 0
	if err := d.freshLog(); err != nil || d.id.Format != splitFormat {
		return err
	}
	return d.save()
}

// retireLog moves aside what there is of the log, and says why.
func (d *directory) retireLog(reason admission.Reason) error {
	switch f := &d.findings; reason {
	case admission.MissingLog:
		if len(d.id.Bootstrap) > 0 {
			d.logger.Error("the Raft log is missing; this server rejoins as a new member", "dir", d.logPath())
		}
	case admission.CorruptLog:
		aside, err := d.moveLogAside(damagedSuffix)
		if err != nil {
			return errors.Join(f.log, err)
		}
		d.logger.Error("the Raft log is corrupt before its tail; this server moves it aside and rejoins as a new "+
			"member; check the disk", "error", f.log, "kept", aside)
	default:
		aside, err := d.moveLogAside(staleSuffix)
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // an interrupted start may have moved it
			return err
		}
		d.logger.Warn("the log can't be trusted; this server moves it aside and rejoins as a new member",
			"reason", f.doubt(), "kept", aside)
	}
	return nil
}

// doubt says why a log that can be read is not used.
func (f *findings) doubt() string {
	if f.Marker == admission.MarkerStale {
		return f.marker.text
	}
	return (&node.MarkError{Reason: f.database}).Error()
}

func (d *directory) moveLogAside(suffix string) (aside string, err error) {
	aside = fmt.Sprint(d.logPath(), suffix, time.Now().UnixMilli())
	if err = d.fs.Rename(d.logPath(), aside); err == nil {
		err = d.fs.SyncDir(d.path)
	}
	if err != nil {
		return aside, fmt.Errorf("replica: move the log aside: %w", err)
	}
	return aside, nil
}

// renew gives the server a new incarnation in the same ensemble.
func (d *directory) renew() error {
	id, err := newIdentity(d.server)
	if err != nil {
		return err
	}
	id.ClusterID = d.id.ClusterID
	id.Origin = d.id.Origin
	d.id = *id
	return d.save()
}

// awaitRejoin waits until the others have shown that they work without this member. So if all were started with a wrong
// path to their databases, or were told by a copy of the ensemble that they are stale, none loses anything.
func (r *Replica) awaitRejoin() error {
	f := &r.dir.findings
	why := f.doubt() + "; it rejoins as a new member once the other servers have a leader"
	r.status.Store(&Status{RaftID: uint64(r.dir.id.RaftID), Role: "forming", Forming: why})
	otherwise := databaseHint
	if f.Marker == admission.MarkerStale {
		otherwise = "it keeps its log. If that finding came from a copy of the ensemble, stop the copy, remove " +
			filepath.Join(r.dir.path, staleFile) + " and restart this server; " + recoverHint
	}
	r.log.Error("this server can't resume: " + why + "; otherwise " + otherwise)
	if err := r.awaitLeader(); err != nil {
		return err
	}
	f.Peers = admission.PeersHaveLeader
	return nil
}

// awaitLeader returns when another member has led for longer than a leader can without a quorum.
func (r *Replica) awaitLeader() error {
	ask := time.NewTicker(formEvery)
	defer ask.Stop()
	var work batchOfEvents
	var leader member.ID
	var since time.Time
	for {
		select {
		case <-ask.C:
			r.probe()
		case <-r.inbox.wake:
		case <-r.ctx.Done():
			return ErrClosed
		}
		r.inbox.take(&work)
		for _, c := range work.calls {
			c.run()
		}
		for _, m := range work.messages {
			switch leads := m.Probe.Leader == m.From; {
			case m.Kind != peer.KindProbeReply || m.Probe.ClusterID != r.dir.id.ClusterID:
			case !leads && m.From == leader:
				leader = 0
			case leads && m.From != leader:
				leader, since = m.From, time.Now()
			case leads && time.Since(since) > 2*r.cfg.ElectionTimeout+provenLeaderTicks*r.cfg.Tick:
				return nil
			}
		}
	}
}
