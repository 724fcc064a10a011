package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/member"
)

// fencing keeps two ensembles from serving at the same addresses after a restore or a recovery.
//
//   - Before its first start with other servers, a rebuilt server asks each of them. If one belongs to an ensemble that
//     has a quorum, or a majority still has its data, the rebuild was a mistake,
//     and the rebuilt server is fenced. So it is if any of them holds data that its source lacks, until the operator consents.
//   - From then on the new ensemble refuses members of the old one with peer.RefusedReplaced, which fences them. Two old
//     members that return would otherwise elect a leader and serve.
//   - A Joinable founder that has lost its disk bootstraps again, and dials nobody. It is fenced by a server of another
//     ensemble that counts it as a member.
//
// Otherwise only an answer from an address that a server dials can fence it. So a restore drill elsewhere never stops production.
// Any goroutine may use it.
type fencing struct {
	// Constant.
	cfg      *Config
	dir      *datadir.Dir
	lineage  *datadir.LineageTracker
	refusals *refusals
	info     *atomic.Pointer[peer.Probe]
	forming  *forming
	fatal    func(error)

	standing atomic.Pointer[standing] // written by whoever drives the replica
	stopOnce sync.Once

	mu      sync.Mutex
	answers map[uint16]peer.Refusal // while checking: by server; 0 for any other outcome
}

// standing is how this server treats servers of other ensembles.
type standing struct {
	answer   peer.Refusal
	checking bool // it has not served yet, so it replaces nobody
	founder  bool // it has bootstrapped alone, and is still the only voter
}

// open sets the standing of a server that has no node yet.
func (f *fencing) open() {
	d := f.dir
	f.answers = make(map[uint16]peer.Refusal)
	s := standing{answer: peer.RefusedCluster, checking: d.Findings.Peers == datadir.PeersUnchecked}
	s.founder = d.Joinable && (!d.ID.Formed() || d.ID.IsSoleFirst())
	switch {
	case d.Findings.Imported: // it has data, and no quorum
	case s.checking:
		s.answer = peer.RefusedActive
	case d.Log == nil || d.Log.Empty():
		s.answer = peer.RefusedEmpty
	}
	f.standing.Store(&s)
}

// tick keeps the standing up to date with the node, which is empty if it knows no members. Loop goroutine.
func (f *fencing) tick(n *node.Node, empty bool) {
	was := f.standing.Load()
	s := standing{answer: peer.RefusedCluster, founder: was.founder && n.SoleVoter()}
	switch {
	case n.Held():
	case n.Leadership().Leader != 0 || (!empty && n.QuorumConnected()):
		s.answer = peer.RefusedActive
	case empty:
		s.answer = peer.RefusedEmpty
	}
	if s != *was {
		f.standing.Store(new(s))
	}
}

// refuse is peer.Config.Foreign.
func (f *fencing) refuse(c peer.Caller, e *peer.RefusedError) {
	server, cluster, own := c.Server, c.Cluster, f.info.Load().ClusterID
	switch s := f.standing.Load(); {
	case e.Refusal == peer.RefusedService: // its data says nothing about this ensemble
		f.refusals.services.note(server, e.Reason)
		return
	case !s.checking && lineage.Replaces(own, cluster):
		e.Refusal = peer.RefusedReplaced
		f.lineage.NoteFenced(server, c.Lineage)
		e.Reason = fmt.Sprintf(`ensemble %x was replaced by %x with "gopherwood cluster recover" or "cluster restore"; set the data of server %d aside, and start it with an empty data directory`,
			cluster, own, member.Number(server))
	case c.Member && s.founder:
		f.stop(datadir.FaultKnownElsewhere, fmt.Errorf(datadir.SecondBootstrapText+", but server %d knows it as a member of "+
			"ensemble %x, so it has probably lost its disk", member.Number(server), cluster))
	default:
		e.Refusal = s.answer
	}
	f.refusals.foreign.note(server, e.Reason)
}

func (f *fencing) stop(fault datadir.Fault, witness error) {
	f.stopOnce.Do(func() { f.fatal(f.dir.StopFor(fault, witness)) })
}

// dialled takes the outcome of an attempt to connect, and reports whether this server is to be fenced as replaced.
func (f *fencing) dialled(server uint16, err error) (replaced bool) {
	refusal := peer.Refusal(0)
	if e, refused := errors.AsType[*peer.RefusedError](err); refused {
		refusal = e.Refusal
	}
	if !f.standing.Load().checking {
		return refusal == peer.RefusedReplaced
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.answers[server] = cmp.Or(refusal, f.answers[server])
	return false
}

// stopAsReplaced fences this server at the word of another. Loop goroutine.
func (f *fencing) stopAsReplaced(server uint16) {
	f.stop(datadir.FaultReplaced, fmt.Errorf("its ensemble was replaced by a restore or a recovery, "+
		"and server %d belongs to the new one%s", member.Number(server), f.surplus(server)))
}

// surplus says what this server holds that the ensemble of another lacks. Loop goroutine.
func (f *fencing) surplus(server uint16) string {
	theirs, _ := f.lineage.OfferedBy(server)
	if theirs == nil || f.dir.Log == nil {
		return ""
	}
	f.lineage.Tick()
	switch v := lineage.Compare(theirs, f.lineage.Own()); v.Relation {
	case lineage.Contained:
		return ", which has all of this server's writes"
	case lineage.Newer:
		return "; this server holds " + v.Amount(datadir.WritesAfter(f.dir.Log, v.Fork)) + ", which the new one lacks"
	}
	return ""
}

// awaitFormerEnsemble gives the members of an ensemble that a new founder may have belonged to the time to reach it, before it
// acknowledges anything. Loop goroutine, before there is a node.
func (f *fencing) awaitFormerEnsemble(ctx context.Context) error {
	f.forming.note("checking that no other ensemble knows this server as a member", false)
	if !concurrent.Sleep(ctx, founderTicks*f.cfg.Tick) {
		return ErrClosed
	}
	return nil
}

// checkFirstStart waits until every listed server was dialled once. Loop goroutine, before there is a node.
func (f *fencing) checkFirstStart(ctx context.Context, t *peer.Transport) error {
	found := &f.dir.Findings
	f.forming.note("checking that the other servers do not belong to a different ensemble", false)
	for tick := 0; ; tick++ {
		patient := tick < absentTicks && lineage.IsRebuilt(f.dir.ID.ClusterID)
		found.Peers, found.PeerEvidence = f.survey(t, patient)
		v, err := f.dir.Decide()
		if v.Reason == datadir.OlderSource && !errors.Is(err, datadir.ErrUnmarked) {
			return errors.Join(err, f.presumeConsent())
		}
		if err != nil {
			return err
		}
		if v.Reason != datadir.FirstStart {
			break
		}
		if !concurrent.Sleep(ctx, f.cfg.Tick) {
			return ErrClosed
		}
	}
	f.forming.status.Store(nil)
	f.standing.Store(&standing{answer: f.standing.Load().answer})
	f.dir.Local.Checked = true
	return f.dir.SaveLocal()
}

// survey sums up the answers to the first start, and gives the evidence.
func (f *fencing) survey(t *peer.Transport, patient bool) (_ datadir.Peers, witness error) {
	active, done := f.rivals(t, patient)
	if len(active) > 0 {
		return datadir.PeersRival, fmt.Errorf("its data directory bootstraps a new ensemble, but another ensemble "+
			"is running on servers %d", member.Numbers(active))
	}
	if !done {
		return datadir.PeersUnchecked, nil
	}
	if holders := f.newerData(); holders != nil {
		return datadir.PeersNewer, errors.New(datadir.OlderSourceText + ": " + strings.Join(holders, "; "))
	}
	return 0, nil
}

// newerData describes the data that other servers hold and this rebuilt one lacks, unless its loss was accepted.
func (f *fencing) newerData() (holders []string) {
	ours := f.lineage.WholeEnsemble()
	ancestors := ours.Ancestors()
	if len(ancestors) == 0 || ancestors.Last().Consent {
		return nil
	}
	for _, server := range slices.Sorted(maps.Keys(f.cfg.Peers)) {
		f.mu.Lock()
		answer := f.answers[server]
		f.mu.Unlock()
		theirs, offered := f.lineage.OfferedBy(server)
		if v := lineage.Compare(ours, theirs); v.Relation != lineage.Contained && !v.Consent {
			holders = append(holders, fmt.Sprintf("server %d holds %s", member.Number(server), v.Amount(0)))
		} else if !offered && answer == peer.RefusedCluster {
			holders = append(holders, fmt.Sprintf("server %d holds data that may be newer, and its version does not say", member.Number(server)))
		}
	}
	return holders
}

// presumeConsent prepares the next start of a server that is fenced beside newer data: to remove the fence is to accept
// the loss.
func (f *fencing) presumeConsent() error {
	ancestors := f.lineage.Own().Ancestors()
	ancestors[len(ancestors)-1].Consent = true
	f.dir.Local.Ancestors = ancestors.String()
	return f.dir.SaveLocal()
}

// rivals are the servers that run an ensemble with a quorum, or are a majority with another ensemble's data. While
// patient, it is not done if servers that may be just starting could make such a majority.
func (f *fencing) rivals(t *peer.Transport, patient bool) (active []uint16, done bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	cfg := f.cfg
	var withData []uint16
	absent := 0
	done = true
	for _, server := range slices.Sorted(maps.Keys(cfg.Peers)) {
		switch answer, ok := f.answers[server]; {
		case server == cfg.ServerID, member.Nowhere(cfg.Peers[server]):
		case !ok:
			done = false
		case answer == peer.RefusedActive, answer == peer.RefusedReplaced:
			active = append(active, server)
		case answer == peer.RefusedCluster && !cfg.observes(server):
			withData = append(withData, server)
		case answer == 0 && patient && !cfg.observes(server) && !t.Connected(server):
			absent++
		}
	}
	if f.dir.Findings.Imported { // it can't outvote them, and they may be as many different imports
		return active, done
	}
	if len(withData) > cfg.voters()/2 {
		active = append(active, withData...)
	}
	return active, done && len(withData)+absent <= cfg.voters()/2
}
