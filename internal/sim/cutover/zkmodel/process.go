package zkmodel

import (
	"context"
	"net"
	"time"

	"gopherwood/internal/coord/migration/zab"
)

// process is one run of a server (QuorumPeer).
type process struct {
	host     *Host
	id       int64
	settings Settings
	sockets  Sockets
	ctx      context.Context // ends with the process
	cancel   context.CancelFunc
	dead     bool

	config   config // committed
	lastSeen config // proposed, or the same
	db       *database
	history  []txn // applied since the last snapshot was loaded

	state      zab.Role
	vote       zab.Vote // whom it follows, or its first vote
	designated bool     // a reconfig has named the next leader, so there is no election
	election   *election
	role       role // nil while looking
	serving    bool
	clients    clientPort
}

// role is a leader or a learner.
type role interface {
	// submit passes on a client's write or sync.
	submit(r *request)
	// revalidate asks whether a session is alive, and claims it.
	revalidate(session int64, timeoutMs int32)
	// close ends the role's connections.
	close()
}

func startProcess(h *Host, sockets Sockets) *process {
	p := &process{host: h, id: int64(h.id), settings: h.settings, sockets: sockets, config: h.members, lastSeen: h.members}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	if h.next != nil {
		p.setLastSeen(*h.next)
	}
	p.load()
	p.logf("starts at zxid %#x with voters %v", p.db.zxid, voterIDs(p.config))
	p.openClientPort()
	p.startElection()
	return p
}

func (p *process) kill() {
	p.logf("stops")
	p.stopServing()
	p.dead = true
	p.cancel()
	p.sockets.Close()
}

func (p *process) logf(format string, args ...any) { p.host.ensemble.Logf(p.host.id, format, args...) }

// handle runs an event under the ensemble's mutex. It reports false if the process has ended.
func (p *process) handle(event func()) (alive bool) {
	p.host.locked(func() {
		if alive = !p.dead; alive {
			event()
		}
	})
	return alive
}

func (p *process) after(d time.Duration, event func()) *time.Timer {
	return time.AfterFunc(d, func() { p.handle(event) })
}

// listen serves each connection to a port on its own goroutine.
func (p *process) listen(port int, serve func(net.Conn)) net.Listener {
	l := p.sockets.Listen(port)
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go serve(c)
		}
	}()
	return l
}

func (p *process) dial(addr string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(p.ctx, timeout)
	defer cancel()
	return p.sockets.Dial(ctx, addr)
}

// assume takes the role that follows from a vote.
func (p *process) assume(v zab.Vote) {
	p.vote = v
	switch {
	case v.Leader == p.id:
		p.state, p.role = zab.RoleLeading, startLeader(p)
	case p.config.isVoter(p.id):
		p.state, p.role = zab.RoleFollowing, startLearner(p, false)
	default:
		p.state, p.role = zab.RoleObserving, startLearner(p, true)
	}
}

// resign ends a role, unless it has ended already (QuorumPeer.updateServerState).
func (p *process) resign(r role, why any) {
	if p.role != r {
		return
	}
	p.logf("leaves leader %d: %v", p.vote.Leader, why)
	r.close()
	p.role = nil
	p.stopServing()
	p.replayLog()
	if p.designated {
		p.designated = false
		p.assume(p.vote)
		return
	}
	p.state = zab.RoleLooking
	p.election.lookAfter(electionDelay)
}

// serve opens the server to clients.
func (p *process) serve(epoch int64) {
	p.serving, p.vote.Epoch = true, epoch
	p.logf("serves as %s of leader %d in epoch %d at zxid %#x", p.mode(), p.vote.Leader, epoch, p.db.zxid)
}

func (p *process) mode() string {
	switch {
	case !p.serving:
		return ""
	case p.state == zab.RoleLeading:
		return "leader"
	case p.state == zab.RoleFollowing:
		return "follower"
	}
	return "observer"
}

// send writes to a connection. Writes do not block, and the connection's reader notices errors.
func send(c net.Conn, b []byte) { _, _ = c.Write(b) }

func sendPacket(c net.Conn, kind zab.Kind, zxid int64, data []byte) {
	send(c, (&zab.Packet{Kind: kind, Zxid: zxid, Data: data}).Append(nil))
}

func hangUp(c net.Conn) { _ = c.Close() }
