package replica

import (
	"context"

	engine "gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/member"
)

// Member is a member of the ensemble.
type Member struct {
	ServerID   uint16 // Config.ServerID of that server
	RaftID     uint64 // this incarnation of it: ServerID << 48 | a random number, a new one after its disk was lost
	PeerAddr   string // host:port that members talk on; empty: as it was configured
	ClientAddr string // host:port for clients; empty while unknown
	// Learner: it follows and has no vote. It is an Observer, which stays one, or a guest, which Reconfigure can make a
	// voter.
	Learner  bool
	Observer bool
}

func memberOf(m engine.Member) Member {
	return Member{m.ServerID, uint64(m.RaftID), m.PeerAddr, m.ClientAddr, m.Learner, m.Observer}
}

func (m Member) internal() engine.Member {
	return engine.Member{
		ServerID: m.ServerID, RaftID: member.ID(m.RaftID), PeerAddr: m.PeerAddr, ClientAddr: m.ClientAddr,
		Learner: m.Learner, Observer: m.Observer,
	}
}

// Reconfigure makes target the ensemble, all of it, and waits until the change is complete: a server that is a member
// and not named leaves, except for guests, who may stay. Of each member of target ServerID, PeerAddr, ClientAddr and
// Observer count; empty addresses stay as they were. The servers that are to become voters must have joined and caught
// up (start them with an empty directory, with this ensemble in their Peers, and they follow as guests), so that the
// change itself is quick; a majority of them must be there. It waits five seconds for that, for an election, and for an
// earlier change to end; then the error is a *NotSyncedError, a *NotLeaderError or ErrReconfigInProgress.
//
// Only the leader can do it: others return a *NotLeaderError. So does a leader that is to leave: it hands leadership over and
// stays a member, so repeat the call on the new leader. If ctx ends first the change may be made all the same.
//
// A server that is removed and keeps running rejoins as a guest, which still gets the state and can write. Stop it.
func (r *Replica) Reconfigure(ctx context.Context, target []Member) error {
	return exported(r.runtime().Reconfigure(ctx, convert(target, Member.internal)))
}

// ChangeMembers calls change with the present ensemble, each server once and without guests, and then does what
// Reconfigure does with what change returns. No other change of members comes in between. change is called on the loop
// goroutine and must not block; if it returns an error, nothing is changed. While the change has to wait, it is called again.
func (r *Replica) ChangeMembers(ctx context.Context, change func(present []Member) ([]Member, error)) error {
	return exported(r.runtime().ChangeMembers(ctx, func(present []engine.Member) ([]engine.Member, error) {
		target, err := change(convert(present, memberOf))
		return convert(target, Member.internal), err
	}))
}

// NotePeers says what Config.Peers and Config.Observers will be at the next start. A service that rereads or rewrites
// its configuration may call it, so that a list which was brought up to date with the members is no longer reported as
// different, and is not taken for an edit later. It never changes the members. Its addresses are dialled too, so a
// server that moves to one of them is admitted before this one restarts.
func (r *Replica) NotePeers(peers map[uint16]string, observers []uint16) {
	r.runtime().NotePeers(peers, observers)
}

// SupportedVersion returns the lowest Config.Version of all members, including observers and guests. Call it before a
// command that enables what older releases do not understand.
//
// It needs a quorum, and waits for up to two election timeouts for members that this one does not hear from. Then it
// returns a *NotSyncedError that names them, as they may come back with any release. Observers may not hear each other;
// the leader hears all.
func (r *Replica) SupportedVersion(ctx context.Context) (uint64, error) {
	return r.runtime().SupportedVersion(ctx)
}

// Term is a term in which this member leads. It has one field and one method:
//
//	Number    uint64
//	Context() context.Context
//
// Number is Raft's. A command that only this term's leader may give carries it, and Apply compares it with
// Command.Term. It is a fencing token: each leader's is higher, also after Restore, Recover or Seed. Those continue
// above the milliseconds since the Unix epoch, so it needs 64 bits.
//
// Context ends when this member knows that it does not lead in this term any more, when the replica stops, or when its state
// machine hangs: for Config.ApplyTimeout with AsyncApply, and otherwise for Config.ElectionTimeout, after which another voter may
// lead. A process that was paused learns it late: whatever must not happen after the term has to be a command that carries Number.
type Term = engine.Term

// Terms is a channel of the terms in which this member leads. A term comes once this member was elected and has applied
// an entry of its own term, so that its state holds everything that was acknowledged before. There is one channel, for
// one receiver:
//
//	for term := range r.Terms() {
//		lead(term.Context(), term.Number) // returns when the context ends
//	}
//
// A term that is over before it is received is skipped. If a state machine that hung goes on before another member could
// take over, a Term with the same Number follows. The channel is closed when the replica stops.
func (r *Replica) Terms() <-chan *Term { return r.runtime().Terms() }

// TransferLeadership hands leadership to the member whose log is furthest and waits until another leads. It tries
// again, perhaps with another member, until ctx ends. A member that does not lead returns a *NotLeaderError.
func (r *Replica) TransferLeadership(ctx context.Context) error {
	return r.TransferLeadershipTo(ctx, 0)
}

// TransferLeadershipTo hands leadership to one server, which has to be a voter; 0 stands for any. If another server
// leads in the end, it returns a *NotLeaderError that names that one.
func (r *Replica) TransferLeadershipTo(ctx context.Context, server uint16) error {
	return exported(r.runtime().TransferLeadershipTo(ctx, server))
}
