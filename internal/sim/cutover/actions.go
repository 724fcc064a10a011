package cutover

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/sim/bubble"
)

// action is something that an operator, or configuration management, does in any state.
type action struct {
	name   string
	weight int
	do     func(*operator)
}

var actionTable = []action{
	{"next-command", 10, nextCommand},
	{"any-command", 3, func(op *operator) { _, _ = op.attempt(bubble.Pick(op.Rand, commandTable)) }},
	{"dry-run", 2, dryRun},
	{"back-by-files", 2, goBackByFiles},
	{"revert-configuration", 3, revertConfiguration},
	{"toggle-follow", 2, toggleFollow},
	{"fault", 2, func(op *operator) { op.inject(bubble.Pick(op.Rand, faultTable)) }},
	{"slowness", 1, slowDown},
}

// nextCommand runs a command that suits the phase.
func nextCommand(op *operator) {
	now := op.phase()
	if now == phaseFinished {
		goBackByFiles(op)
		return
	}
	if now == phaseLeading && op.countOld((*oldHost).Running) < servers && !op.OneIn(4) {
		op.startStandby()
	}
	suitable := slices.DeleteFunc(slices.Clone(commandTable), func(c command) bool { return !slices.Contains(c.inOrder, now) })
	if len(suitable) == 0 {
		return
	}
	c := suitable[0] // the usual one
	if op.OneIn(2) {
		c = bubble.Pick(op.Rand, suitable)
	}
	_, _ = op.attempt(c) // either outcome will do
}

// startStandby restarts the old servers with the lines that the status prints.
func (op *operator) startStandby() {
	leader := op.newLeader()
	if leader == nil {
		return
	}
	op.Count("start a standby")
	lines, _ := member.ParseConfig(leader.process.Load().operator.Migration().Lines)
	op.stopAllOld()
	for _, h := range op.olds {
		settings := h.Settings()
		settings.ReconfigEnabled = true
		h.WriteSettings(settings)
		h.WriteMembers(lines)
		h.enable(bubble.UpTo(op.Rand, maxStartTime))
	}
	op.Within(recoverWithin/2, func() bool { return op.countOld((*oldHost).serves) == servers })
}

func (op *operator) stopAllOld() {
	op.Trace.Printf("stop all old servers")
	for _, h := range op.olds {
		h.disable()
	}
}

// startOriginal starts stopped old servers with the zoo.cfg from before the migration.
func (op *operator) startOriginal(hosts ...*oldHost) {
	for _, h := range hosts {
		op.Trace.Printf("start ZooKeeper %d with its original configuration", h.id)
		h.WriteSettings(op.Settings)
		h.WriteMembers(op.original)
		h.enable(bubble.UpTo(op.Rand, maxStartTime))
	}
}

// revertConfiguration is configuration management that restores zoo.cfg, and restarts the servers.
func revertConfiguration(op *operator) {
	op.judge.meddle()
	if !op.noFaults && op.OneIn(4) {
		op.inject(bubble.Pick(op.Rand, faultTable))
	}
	hosts := slices.Clone(op.olds)
	op.Rand.Shuffle(servers, func(i, j int) { hosts[i], hosts[j] = hosts[j], hosts[i] })
	rolling := op.OneIn(3)
	for _, h := range hosts[:bubble.Pick(op.Rand, []int{1, 2, servers, servers})] {
		h.disable()
		if op.startOriginal(h); rolling {
			op.Pause(2 * maxStartTime)
		}
	}
	op.Wait(maxStartTime)
}

// toggleFollow removes follow= from the configuration of new servers, or adds it again, and restarts them.
func toggleFollow(op *operator) {
	follow, rolling := !op.news[0].follow, op.OneIn(2)
	for _, h := range op.news[:bubble.Pick(op.Rand, []int{1, servers, servers})] {
		op.stopNew(h)
		h.follow = follow
		if op.startNew(h); rolling {
			op.Pause(2 * time.Second)
		}
	}
	op.Pause(3 * time.Second)
}

// goBackByFiles follows the guide, but may abandon it, or forget to copy the files.
func goBackByFiles(op *operator) {
	if op.phase() == phaseFollowing || op.judge.hasTakenOver() {
		_, _ = op.attempt(backByFiles) // out of order, and without the rest of the procedure
		return
	}
	op.stopAllOld()
	in, err := op.attempt(backByFiles)
	switch {
	case err != nil || in.exported == nil || op.OneIn(5):
		return
	case op.OneIn(4):
		op.Count("files are not copied")
		op.judge.meddle()
	default:
		op.installFiles(in)
	}
	op.startOriginal(op.olds...)
	op.Wait(maxStartTime)
}

func (op *operator) installFiles(in *invocation) {
	op.Count("files are copied")
	zxid := in.exported.Zxid
	for i, h := range op.olds {
		dir := in.exported.Dirs[i%len(in.exported.Dirs)] + "/version-2"
		snapshot, err := vfs.ReadFile(in.files, fmt.Sprintf("%s/snapshot.%x", dir, zxid), maxFileBytes)
		op.Must(err, "read the exported snapshot")
		text, err := vfs.ReadFile(in.files, dir+"/currentEpoch", maxFileBytes)
		op.Must(err, "read the exported epoch")
		var epoch int64
		_, err = fmt.Sscan(string(text), &epoch)
		op.Must(err, "parse the exported epoch")
		h.wipe()
		op.Must(h.Install(bytes.NewReader(snapshot), zxid, epoch), "load the exported snapshot")
	}
	op.judge.forgive()
}
