package ops

import (
	"context"
	"slices"
	"time"

	"gopherwood/internal/engine/replica"
	"gopherwood/internal/sim/bubble"
	public "gopherwood/replica"
	"gopherwood/replica/admin"
)

// slowCase is a slowness as the only fault, and what the operator does during it.
type slowCase struct {
	bubble.Slowness
	scope   scope
	command slowCommand
}

// scope says which servers are slow.
type scope string

const (
	allServers scope = "all servers"
	theLeader  scope = "the leader"
	aFollower  scope = "a follower"
)

// slowCommand is something that the operator does to a slow ensemble.
type slowCommand string

const (
	slowNothing  slowCommand = "nothing"
	slowBackup   slowCommand = "backup"
	slowAdd      slowCommand = "membership change"
	slowTransfer slowCommand = "leadership transfer"
	slowKill     slowCommand = "leader kill"
)

var (
	scopes       = []scope{allServers, allServers, theLeader, aFollower}
	slowCommands = []slowCommand{slowNothing, slowBackup, slowAdd, slowTransfer, slowKill}
)

func slowDown(op *operator) {
	c := slowCase{bubble.Pick(op.Rand, bubble.Slownesses), bubble.Pick(op.Rand, scopes), bubble.Pick(op.Rand, slowCommands)}
	if len(op.members.voters()) == 1 {
		c.scope = allServers
	}
	if c.command == slowKill && (c.Stall > 0 || len(op.members.voters()) == 1) { // no quorum would be left
		c.command = slowNothing
	}
	op.endure(c)
}

// slowRun is a slowCase in progress.
type slowRun struct {
	*operator
	slowCase
	progress  *bubble.Progress
	serving   []uint16  // the members whose clients have to make progress during the fault
	spare     uint16    // the server that slowAdd adds
	stallEnd  time.Time // in the past if there is no stall
	doctorDue time.Time
}

// endure checks that the ensemble serves during a slowness, before and after the command, and when it has ended.
func (op *operator) endure(c slowCase) {
	op.faults.limit(noFaults)
	r := &slowRun{operator: op, slowCase: c, serving: op.members.ids()}
	if c.command == slowAdd {
		r.spare = op.spares(1)[0]
		op.startEmpty(op.members.with(r.spare), r.spare)
		op.awaitReady(r.spare)
	}
	r.progress = bubble.StartProgress(op.Trace, op.Net.Endpoint(bubble.ClientHost, nil).Dial, clientAddrs(r.serving))
	defer r.progress.Close()
	r.awaitProgress(r.serving, bubble.ResumeWithin)

	op.Pause(time.Second)
	undo := r.begin()
	op.monitor = r.check
	r.progress.Expect(clientAddrs(r.serving), c.Pace())
	op.Wait(c.Duration())

	r.progress.Expect(nil, 0)
	r.runCommand()
	r.awaitProgress(r.serving, c.FailoverPace())
	op.Wait(time.Until(r.stallEnd))

	op.Trace.Printf("end of the slowness")
	undo()
	op.monitor = nil
	op.start(slices.DeleteFunc(op.members.ids(), func(id uint16) bool { return op.hosts[id].enabled })...)
	r.awaitProgress(op.members.ids(), bubble.ResumeWithin+2*c.Sync) // syncs that have begun stay slow
	if r.spare != 0 {
		op.clusterRemove(r.spare)
		op.stop(r.spare)
	}
}

// begin injects the slowness.
func (r *slowRun) begin() (undo func()) {
	slow := allHosts()
	switch leader := r.awaitLeader().id; r.scope {
	case theLeader:
		slow = []uint16{leader}
	case aFollower:
		slow = []uint16{bubble.Pick(r.Rand, except(r.members.voters(), leader))}
	}
	r.Count("slowness: "+r.Slowness.String(), slow)
	r.Count("slowness on " + string(r.scope))
	if r.stallEnd = time.Now().Add(r.Stall); r.Stall > 0 {
		r.serving = except(r.serving, slow...)
	}
	return r.slowHosts(r.Slowness, slow...)
}

// slowHosts injects a slowness at those of the hosts that run a server. A restart ends it for the disk.
func (w *world) slowHosts(s bubble.Slowness, ids ...uint16) (undo func()) {
	disks := map[uint16]*bubble.SlowDisk{}
	for _, id := range ids {
		if p := w.hosts[id].process; p != nil {
			disks[id] = p.slow
		}
	}
	return s.Inject(w.Net, disks)
}

// check runs after each step of the slowness. Exits are noticed by supervise.
func (r *slowRun) check() {
	r.progress.Check()
	if time.Now().Before(r.doctorDue) {
		return
	}
	r.doctorDue = time.Now().Add(doctorEvery)
	if report := r.examine(r.members.ids()...); advises(report, "cluster recover") {
		r.Fatalf("the doctor suggests cluster recover for a quorum that is only slow: %+v", report.Findings)
	}
}

// awaitProgress waits until these servers have each acknowledged a write and admitted a session.
func (r *slowRun) awaitProgress(ids []uint16, within time.Duration) {
	r.progress.Expect(clientAddrs(ids), within)
	for !r.progress.Check() {
		r.Step()
	}
}

// runCommand runs the command once. It may fail, but has to return in time, and to be true if it reports success.
func (r *slowRun) runCommand() {
	leader, _ := r.leader()
	if leader == nil || r.command == slowNothing {
		return
	}
	var err error
	switch r.command {
	case slowBackup:
		err = r.tryBackup(bubble.Pick(r.Rand, r.members.ids()))
	case slowAdd:
		err = r.add(leader)
	case slowTransfer:
		err = r.transfer(leader)
	case slowKill:
		r.doctorDue = time.Now().Add(time.Hour) // slowness is no longer the only fault
		leader.enabled = false
		r.kill(leader)
		r.serving = except(r.serving, leader.id)
	}
	r.Count("during slowness: "+string(r.command), err)
}

func (r *slowRun) add(leader *host) error {
	rep := leader.process.replica
	change := func(present []replica.Member) ([]replica.Member, error) {
		return append(present, replica.Member{ServerID: r.spare}), nil
	}
	err := r.call(func(ctx context.Context) error { return rep.ChangeMembers(ctx, change) })
	if s := admin.StatusOf((*public.Replica)(rep)); err == nil && (s.Joint || r.lacksRole(serverList{}.with(r.spare), s) != 0) {
		r.Fatalf("adding server %d has succeeded, but it is no voter: %+v", r.spare, s.Members)
	}
	return err
}

func (r *slowRun) transfer(leader *host) error {
	rep := leader.process.replica
	term := admin.StatusOf((*public.Replica)(rep)).Term
	err := r.call(rep.TransferLeadership)
	if s := admin.StatusOf((*public.Replica)(rep)); err == nil && s.Leads && s.Term == term && len(r.members.voters()) > 1 {
		r.Fatalf("a leadership transfer has succeeded, but server %d still leads", leader.id)
	}
	return err
}
