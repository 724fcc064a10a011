package ops

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"gopherwood/internal/engine/replica"
	"gopherwood/internal/sim/bubble"
)

// spares draws hosts that are no members.
func (op *operator) spares(n int) []uint16 {
	return op.shuffled(except(allHosts(), op.members.ids()...))[:n]
}

// restartWith gives a server a list, and restarts it.
func (op *operator) restartWith(list serverList, id uint16) {
	op.stop(id)
	op.hosts[id].list = list
	op.Pause(restartDelay)
	op.start(id)
}

// roll is a rolling restart with a list, which waits for each server's readiness. Some servers are restarted twice.
func (op *operator) roll(list serverList, ids []uint16) {
	for _, id := range op.shuffled(ids) {
		if op.restartWith(list, id); op.OneIn(6) {
			op.Count("edit: repeated restart", id)
			op.Pause(restartDelay)
			op.restartWith(list, id)
		}
		op.awaitReady(id)
	}
}

// edit changes the membership by files alone. New servers start before or after the rolling restart; removed ones keep
// their old files, and run until the change is complete.
func (op *operator) edit(list serverList) {
	added, removed := except(list.ids(), op.members.ids()...), except(op.members.ids(), list.ids()...)
	early := op.Rand.IntN(len(added) + 1)
	op.startEmpty(list, added[:early]...)
	op.roll(list, except(list.ids(), added...))
	op.startEmpty(list, added[early:]...)
	op.members = list
	op.awaitMembers()
	op.stop(removed...)
	if len(removed) > 0 && op.OneIn(2) {
		op.Count("edit: removed servers return", removed)
		op.Pause(time.Second)
		op.start(removed...)
		op.holdMembers(2 * quietTime)
		op.stop(removed...)
	}
}

// holdMembers checks for some time that the voters stay the intended ones.
func (op *operator) holdMembers(d time.Duration) {
	op.Within(d, func() bool {
		_, s := op.leader()
		if s == nil || s.Joint {
			return false
		}
		var voters []uint16
		for _, m := range s.Members {
			if m.Kind == "voter" {
				voters = append(voters, m.Server)
			}
		}
		if !slices.Equal(voters, op.members.voters()) {
			op.Fatalf("the voters have changed from %v to %v, which nobody asked for", op.members.voters(), voters)
		}
		return false
	})
}

// editKeepingSessions is edit as a whole action.
func (op *operator) editKeepingSessions(list serverList) {
	check := op.keepSessions()
	op.edit(list)
	check()
}

func grow(op *operator) { op.editKeepingSessions(op.members.with(op.spares(2)...)) }

func shrink(op *operator) {
	op.editKeepingSessions(op.members.without(op.shuffled(op.members.voters())[:2]...))
}

func swap(op *operator) {
	op.editKeepingSessions(op.members.with(op.spares(1)...).without(bubble.Pick(op.Rand, op.members.voters())))
}

// toggleObserver removes the observer, or adds one.
func toggleObserver(op *operator) {
	list := op.members.without(except(op.members.ids(), op.members.voters()...)...)
	if len(list) == len(op.members) {
		id := op.spares(1)[0]
		list[id] = listEntry{addr: list.with(id)[id].addr, observer: true}
	}
	op.editKeepingSessions(list)
}

// changeAddresses gives some or all members another host name or port.
func changeAddresses(op *operator) {
	if op.OneIn(2) {
		op.Count("edit: addresses after a disk replacement")
		replaceDisk(op)
		op.awaitMembers()
	}
	list := maps.Clone(op.members)
	for _, id := range op.shuffled(list.ids())[op.Rand.IntN(len(list)):] {
		addr := fmt.Sprintf("s%d%s.test:%d", id, bubble.Pick(op.Rand, []string{"", "-new"}), 3000+op.Rand.IntN(1000))
		list[id] = listEntry{addr, list[id].observer}
	}
	for _, id := range op.shuffled(list.ids()) {
		op.restartWith(list, id)
		op.Pause(2 * time.Second) // it may not be ready before the others know its address
	}
	op.members = list
	op.awaitMembers()
}

// wrongFile restarts one voter with a list that no other has, and corrects it later.
func wrongFile(op *operator) {
	voters, spare := op.shuffled(op.members.voters()), op.spares(1)[0]
	wrong := bubble.Pick(op.Rand, []serverList{
		op.members.without(voters[1]), op.members.without(voters[1:]...), op.members.with(spare),
	})
	if _, ok := wrong[spare]; ok {
		op.startEmpty(wrong, spare)
	}
	op.roll(wrong, voters[:1])
	if leader := op.awaitLeader().process; op.OneIn(2) {
		_ = op.call(func(ctx context.Context) error { return leader.replica.TransferLeadershipTo(ctx, voters[0]) })
	}
	op.holdMembers(quietTime)
	op.until(func() bool { return advises(op.examine(op.members.ids()...), "server list") },
		"the doctor reports the wrong list")
	op.roll(op.members, voters[:1])
	op.stop(spare)
}

// addOrRemove resizes by commands, and restarts all members with their unedited files before it updates those.
func addOrRemove(op *operator) {
	if voters := op.shuffled(op.members.voters()); len(voters) > 3 {
		op.Count("command: remove", voters[:2])
		op.members = op.members.without(voters[:2]...)
		op.clusterRemove(voters[0])
		op.clusterRemove(voters[1])
	} else {
		added := op.spares(2)
		op.Count("command: add", added)
		op.members = op.members.with(added...)
		op.startEmpty(op.members, added...)
		op.clusterAdd(added[0])
		op.clusterAdd(added[1])
	}
	for _, id := range op.shuffled(op.members.ids()) {
		op.roll(op.hosts[id].list, []uint16{id})
	}
	op.holdMembers(quietTime)
	op.stop(except(allHosts(), op.members.ids()...)...)
	op.roll(op.members, op.members.ids())
}

// growManually edits the files of servers that don't follow them. The doctor has to notice, and name the commands.
func growManually(op *operator) {
	old, added := op.members.ids(), op.spares(2)
	op.manual = true
	op.roll(op.members, old)
	op.members = op.members.with(added...)
	op.startEmpty(op.members, added...)
	op.roll(op.members, old)
	op.settle()
	op.manual = false
	op.roll(op.members, op.members.ids())
}

// growAndStop crashes the only old voter the moment that the change to three is reported complete. The two new ones
// have to go on.
func growAndStop(op *operator) {
	op.faults.limit(mildFaults)
	first, added := op.members.ids()[0], op.spares(2)
	op.members = op.members.with(added...)
	op.startEmpty(op.members, added...)
	if op.OneIn(2) {
		op.awaitReady(added...)
		op.changeMembers(added, replica.Member{ServerID: added[0]}, replica.Member{ServerID: added[1]})
	} else {
		op.restartWith(op.members, first)
		op.awaitMembers()
	}
	if op.Net.Reset(first); op.OneIn(2) {
		op.crash(op.members.ids()...)
		op.start(added...)
	} else {
		op.crash(first)
	}
	op.awaitWrites()
	op.hosts[first].list = op.members
}

func (op *operator) clusterAdd(id uint16) {
	op.changeMembers([]uint16{id}, replica.Member{ServerID: id})
}

func (op *operator) clusterRemove(id uint16) { op.changeMembers([]uint16{id}) }

// changeMembers replaces some members as the admin port does, and repeats that until it is reported complete.
func (op *operator) changeMembers(drop []uint16, add ...replica.Member) {
	change := func(present []replica.Member) ([]replica.Member, error) {
		dropped := func(m replica.Member) bool { return slices.Contains(drop, m.ServerID) }
		return append(slices.DeleteFunc(present, dropped), add...), nil
	}
	op.until(func() bool {
		leader := op.awaitLeader().process
		return op.call(func(ctx context.Context) error { return leader.replica.ChangeMembers(ctx, change) }) == nil
	}, "the membership change for %v succeeds", drop)
	op.Trace.Printf("the membership change for %v is complete", drop)
}
