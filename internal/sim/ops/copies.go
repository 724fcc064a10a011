package ops

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gopherwood/internal/sim/bubble"
)

// These actions copy data directories, and start the copies elsewhere.

// copyDomain ends the host names of copies.
const copyDomain = ".copy.test"

func copyAddr(id uint16) string { return fmt.Sprintf("s%d%s:2888", id, copyDomain) }

// copyDisks copies the disks of members to a spare machine, while they run or after stopping them. The originals stay
// as they are then.
func (op *operator) copyDisks(list serverList, ids ...uint16) {
	if op.OneIn(2) {
		op.Count("copy: of stopped servers", ids)
		op.stop(ids...)
	}
	op.faults.limit(noFaults)() // or the copy of a full disk would stay full
	machine := op.spares(1)[0]
	for _, id := range ids {
		h := op.hosts[id]
		op.copies = append(op.copies, &host{
			id: id, disk: bubble.Clone(h.disk), list: list, logDir: h.logDir, copyOn: machine,
		})
	}
}

// stagingCopy runs a copy of the ensemble, or of a majority, whose list names only the copies.
func stagingCopy(op *operator) {
	if op.OneIn(3) {
		op.Count("copy: with recorded addresses")
		changeAddresses(op)
		op.settle()
	}
	ids, list := op.members.ids(), serverList{}
	if voters := op.shuffled(op.members.voters()); op.OneIn(4) {
		op.Count("copy: of a majority")
		ids = voters[:len(voters)/2+1]
	}
	for _, id := range ids {
		list[id] = listEntry{copyAddr(id), op.members[id].observer}
	}
	op.copyDisks(list, ids...)
	op.runBesideCopies(func() {})
	for _, c := range op.copies {
		op.until(func() bool { return c.process != nil && c.process.IsServing() }, "the copy of %d serves", c.id)
	}
}

// cloneServer runs a copy of one member, whose list names the other members.
func cloneServer(op *operator) {
	id, list := bubble.Pick(op.Rand, op.members.ids()), maps.Clone(op.members)
	if op.OneIn(2) {
		op.Count("copy: with an address of its own")
		list[id] = listEntry{copyAddr(id), list[id].observer}
	}
	op.copyDisks(list, id)
	op.runBesideCopies(func() {
		if s := op.copies[0].status(); s != nil && s.Leader != 0 {
			op.Fatalf("a copy has affected its original: the clone of server %d has joined the ensemble", id)
		}
	})
}

// runBesideCopies starts and stops originals and copies in any order, and finally runs all. The supervisor and the
// ledger notice if an original exits or loses a write.
func (op *operator) runBesideCopies(check func()) {
	all := slices.Clone(op.copies)
	for _, id := range op.members.ids() {
		all = append(all, op.hosts[id])
	}
	for range copyToggles {
		h := bubble.Pick(op.Rand, all)
		if h.enabled = !h.enabled || op.OneIn(2); !h.enabled {
			op.kill(h)
		}
		op.Trace.Printf("server %d (copy: %t) runs: %t", h.id, h.copyOn != 0, h.enabled)
		op.Pause(2 * time.Second)
		op.checkOriginals()
		check()
	}
	for _, h := range all {
		h.enabled = true
	}
	op.awaitWrites()
	op.settle()
	op.checkOriginals()
	check()
}

// checkOriginals fails if an original has an address of a copy.
func (op *operator) checkOriginals() {
	for _, id := range op.members.ids() {
		if s := op.hosts[id].status(); s != nil && strings.Contains(fmt.Sprint(s.Members, s.Differences), copyDomain) {
			op.Fatalf("a copy has affected its original: server %d reports %+v, %+v", id, s.Members, s.Differences)
		}
	}
}

// moveVolumes moves some or all members to new hosts by copying their disks, after editing every file. No session is
// lost, because each serves before the next one stops.
func moveVolumes(op *operator) {
	check, list := op.keepSessions(), maps.Clone(op.members)
	moving := op.shuffled(list.ids())[op.Rand.IntN(len(list)):]
	for _, id := range moving {
		list[id] = listEntry{fmt.Sprintf("s%d-%d.test:2888", id, op.Rand.Uint32()), list[id].observer}
	}
	peers := map[uint16]string{}
	for id, e := range list {
		peers[id] = e.addr
	}
	for _, id := range list.ids() {
		h := op.hosts[id]
		if h.list = list; h.process != nil { // it rereads its file
			h.process.replica.NotePeers(peers, except(list.ids(), list.voters()...))
		}
	}
	for _, id := range moving {
		op.stop(id)
		op.faults.limit(noFaults)() // as in copyDisks
		op.setDisk(id, bubble.Clone(op.hosts[id].disk))
		op.start(id)
		op.awaitReady(id)
	}
	op.roll(list, except(list.ids(), moving...))
	op.members = list
	op.awaitMembers()
	check()
}
