package node

import (
	"encoding/binary"
	"math"

	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/fields"
	"gopherwood/internal/platform/member"
)

// report is what every member tells every other one about once a second, and sooner when it matters
// (peer.TopicProgress, docs/format/peer.md). Raft's followers only talk to the leader and trust it; reports let them
// outvote a wrong state (digest.go), notice a log that went back in time (rollback.go), and confirm a change of voters
// (committed.go).
type report struct {
	to         member.ID
	applied    position // committed, and on the sender's disk
	commit     uint64   // the commit index on the sender's disk
	witnessed  uint64   // the highest applied index that the receiver has reported to the sender
	wantsCheck bool     // the sender asks the leader for a digest check
	digests    []digest // of its last checks, oldest first
	anchor     anchor   // the sender's (fork.go)
	verdict    uint64   // the sum of the receiver's anchor, if the sender has other data there
	finished   uint64   // the index that the sender's state machine has reached
	busy       bool     // its state machine is being restored, or hangs
	timing     timing   // link.go

	// For priority.go.
	priority    int
	isolated    bool        // it does not hear a majority of the voters, or has lately stepped down as blocked
	lastWriteMs int64       // of its last log write, however long ago
	unreached   []member.ID // voters that it could not lead

	readLeases  bool // Config.ReadLeases
	application Application
	current     bool // the report came over the present connection, so the sender cannot have restarted since
}

// Application describes the service that embeds a member.
type Application struct {
	Version uint64
	Name    string
}

// The flags of a report.
const (
	reportWantsCheck  = 1
	reportBusy        = 2
	reportIsolated    = 4
	reportUnreached   = 8  // that list follows the priority
	reportApplication = 16 // the report ends with it
	reportReadLeases  = 32
)

func (r *report) append(b []byte) []byte {
	flag := fields.Flag[uint64]
	flags := flag(r.wantsCheck, reportWantsCheck) | flag(r.busy, reportBusy) | flag(r.isolated, reportIsolated) |
		flag(len(r.unreached) > 0, reportUnreached) | flag(r.application != Application{}, reportApplication) |
		flag(r.readLeases, reportReadLeases)
	b = binary.LittleEndian.AppendUint64(b, uint64(r.to))
	for _, v := range []uint64{r.applied.index, r.applied.term, r.commit, r.witnessed, flags, uint64(len(r.digests))} {
		b = binary.AppendUvarint(b, v)
	}
	for _, d := range r.digests {
		b = binary.LittleEndian.AppendUint64(binary.AppendUvarint(b, d.index), d.sum)
	}
	b = binary.AppendUvarint(binary.AppendUvarint(b, r.anchor.index), r.anchor.term)
	b = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, r.anchor.sum), r.verdict)
	b = binary.AppendUvarint(b, r.finished)
	for _, v := range []int64{r.timing.sentMs, r.timing.echoMs, r.timing.heldMs, r.timing.wallMs, r.timing.diskMs, r.timing.nextWriteMs} {
		b = binary.AppendUvarint(b, uint64(max(v, 0)))
	}
	b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(r.priority+MaxPriority)), uint64(r.lastWriteMs))
	if len(r.unreached) > 0 {
		b = binary.AppendUvarint(b, uint64(len(r.unreached)))
		for _, id := range r.unreached {
			b = binary.LittleEndian.AppendUint64(b, uint64(id))
		}
	}
	if a := r.application; flags&reportApplication != 0 {
		b = fields.AppendString(binary.AppendUvarint(b, a.Version), a.Name)
	}
	return b
}

// decodeReport ignores trailing bytes and unknown flags, which later versions may add.
func decodeReport(b []byte) (r report, ok bool) {
	d := fields.Decoder{Rest: b}
	r = report{to: member.ID(d.Uint64()), applied: position{d.Uvarint(), d.Uvarint()}, commit: d.Uvarint(), witnessed: d.Uvarint()}
	flags := d.Uvarint()
	r.wantsCheck, r.busy, r.isolated = flags&reportWantsCheck != 0, flags&reportBusy != 0, flags&reportIsolated != 0
	r.readLeases = flags&reportReadLeases != 0
	for i := range d.Count(math.MaxInt, 9) {
		if next := (digest{d.Uvarint(), d.Uint64()}); i < keptDigests {
			r.digests = append(r.digests, next)
		}
	}
	r.anchor, r.verdict = anchor{position{d.Uvarint(), d.Uvarint()}, d.Uint64()}, d.Uint64()
	r.finished = d.Uvarint()
	t := &r.timing
	for _, v := range []*int64{&t.sentMs, &t.echoMs, &t.heldMs, &t.wallMs, &t.diskMs, &t.nextWriteMs} {
		*v = int64(min(d.Uvarint(), maxReportedMs))
	}
	r.priority = int(min(d.Uvarint(), 2*MaxPriority)) - MaxPriority
	r.lastWriteMs = int64(min(d.Uvarint(), maxReportedMs))
	if flags&reportUnreached != 0 {
		for i := range d.Count(math.MaxInt, 8) {
			if id := member.ID(d.Uint64()); i < maxReports {
				r.unreached = append(r.unreached, id)
			}
		}
	}
	if flags&reportApplication != 0 {
		r.application = Application{d.Uvarint(), string(d.Take(d.Uvarint()))}
	}
	return r, !d.Failed() && peer.CheckName(r.application.Name) == nil
}

// reports holds the last report of each member. Its applied position is the highest ever reported.
type reports struct {
	from      map[member.ID]report
	committed position // the highest applied position in any report
	sent      position // applied, in this member's own last report
	finished  uint64   // likewise
	due       bool     // this member's own report is sent by the next Flush
}

func (rs *reports) add(from member.ID, r report) {
	was, known := rs.from[from]
	if rs.committed.before(r.applied) {
		rs.committed = r.applied
	}
	if r.applied.index < was.applied.index { // it has restarted, and is replaying its log
		r.applied = was.applied
	}
	if r.current = true; known || len(rs.from) < maxReports {
		rs.from[from] = r
	}
}

// readLeases reports whether any other member has Config.ReadLeases, and whether all are known to have it now.
func (rs *reports) readLeases(self member.ID, members []peer.Member) (some, all bool) {
	all = true
	for _, m := range members {
		if r := rs.from[m.RaftID]; m.RaftID != self {
			some, all = some || r.readLeases, all && r.readLeases && r.current
		}
	}
	return some, all
}

// disconnected notes that a member may restart, with another release.
func (rs *reports) disconnected(id member.ID) {
	if r, known := rs.from[id]; known {
		r.current = false
		rs.from[id] = r
	}
}

// applicationOf returns what a member has last announced, and whether that still holds.
func (n *Node) applicationOf(id member.ID) (a Application, current bool) {
	if id == n.cfg.RaftID {
		return n.cfg.Application, true
	}
	r := n.reports.from[id]
	return r.application, r.current && n.measured.connected[id]
}

// forget drops what a member has reported, as it belongs to another history.
func (rs *reports) forget(id member.ID, members []peer.Member) {
	delete(rs.from, id)
	rs.committed = position{}
	for _, m := range members {
		if r := rs.from[m.RaftID]; rs.committed.before(r.applied) {
			rs.committed = r.applied
		}
	}
}

// tickReports has progress reported with each heartbeat, so that the witnesses of a rollback are at most that far behind.
func (n *Node) tickReports() {
	moved := n.ahead.stored != n.reports.sent || n.Finished() != n.reports.finished || n.measured.disk.records > 0
	if n.ticks%n.now().reportTicks() == 0 || n.ticks%uint64(n.cfg.HeartbeatTicks) == 0 && moved {
		n.reports.due = true
	}
}

func (n *Node) sendReports() {
	now := n.now()
	n.reports.due, n.reports.sent, n.reports.finished = false, n.ahead.stored, n.Finished()
	r := report{applied: n.ahead.stored, commit: n.durableCommit, wantsCheck: n.digests.wantsCheck(), digests: n.digests.own, anchor: n.forks.own}
	r.finished, r.busy, r.application, r.readLeases = n.Finished(), n.busy(), n.cfg.Application, n.cfg.ReadLeases
	r.priority, r.isolated, r.lastWriteMs = n.cfg.Priority, !n.QuorumPresent(), n.measured.disk.lastMs
	r.isolated = r.isolated || n.blockage.steppedDownWithin(now, lastingTimeouts)
	for id := range ids(n.confState.GetVoters()) {
		if !n.measured.reaches(now, id) {
			r.unreached = append(r.unreached, id)
		}
	}
	for _, m := range n.state.members {
		if m.ServerID != n.cfg.RaftID.Server() {
			r.to, r.witnessed, r.verdict = m.RaftID, n.reports.from[m.RaftID].applied.index, n.forks.verdict(m.RaftID)
			r.timing = n.measured.timingFor(now, n.clock.wallMs, m.RaftID)
			n.host.Send(peer.NewNotice(n.cfg.RaftID, m.ServerID, peer.TopicProgress, r.append(nil)))
		}
	}
}

func (n *Node) receiveReport(from member.ID, body []byte) {
	r, ok := decodeReport(body)
	if !ok || r.to != n.cfg.RaftID || n.compareHistories(from, &r) {
		return
	}
	if n.measured.measure(n.now(), from, r.timing) {
		n.reviewClock()
	}
	if r.applied.term != n.applied.term {
		// Only entries of one term prove that two logs share a prefix. The last member with writes that the others lost
		// must stop as forked, and not be told that its state is wrong.
		r.digests = nil
	}
	n.reports.add(from, r)
	n.checkRollback(from, r.witnessed)
	n.checkSoleVoter(from, r.applied)
	n.digests.requested = n.digests.requested || r.wantsCheck && n.intake.ready
	n.compareDigests()
	n.confirmVoters()
}

// Current reports whether this member has a leader and has applied what that leader last reported as applied.
func (n *Node) Current() bool {
	return n.lead != 0 && n.applied.term == n.term && n.applied.index >= n.reports.from[n.lead].applied.index
}
