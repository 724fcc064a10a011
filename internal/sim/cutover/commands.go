package cutover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gopherwood/internal/coord/migration/cutover"
	"gopherwood/internal/coord/migration/migrate"
	"gopherwood/internal/sim/bubble"
)

// command is one of "gopherwood migrate".
type command struct {
	name    string
	steps   int     // about how many it has
	inOrder []phase // where an operator would run it
	leadsTo []phase // where it ends if it succeeds
	call    func(ctx context.Context, m *cutover.Migration, in *invocation) error
}

var (
	switchByReconfig = command{"switch", 2, []phase{phaseFollowing, phaseElected}, []phase{phaseLeading, phaseFinished}, callSwitch}
	switchByStopping = command{"switch by stopping", 4, []phase{phaseFollowing}, []phase{phaseLeading, phaseFinished}, callSwitchByStopping}
	back             = command{"back", 9, []phase{phaseLeading, phaseReturning, phaseReturned}, []phase{phaseFollowing}, callBack}
	backByFiles      = command{"back by files", 2, nil, []phase{phaseReturned, phaseFollowing}, callBackByFiles}
	undo             = command{"undo", 1, []phase{phaseReturning, phaseReturned}, []phase{phaseLeading, phaseFinished}, callUndo}
	finish           = command{"finish", 1, nil, []phase{phaseFinished}, callFinish}
	finishByForce    = command{"finish by force", 1, []phase{phaseLeading}, []phase{phaseFinished}, callFinishByForce}

	commandTable = []command{switchByReconfig, switchByStopping, back, backByFiles, undo, finish, finishByForce}
)

// exportDir is on a disk in memory. It can't be created on a real one.
const exportDir = "/dev/null/export"

func callSwitch(ctx context.Context, m *cutover.Migration, in *invocation) error {
	_, err := m.Switch(ctx)
	return err
}

func callSwitchByStopping(ctx context.Context, m *cutover.Migration, in *invocation) error {
	m.ByStopping, m.Stop, m.Start, m.Timeout = true, in.stopHook, in.startHook, commandTimeout/4
	_, err := m.Switch(ctx)
	return err
}

func callBack(ctx context.Context, m *cutover.Migration, in *invocation) error {
	m.Stop, m.Start = in.stopHook, in.startHook
	_, err := m.Back(ctx)
	return err
}

func callBackByFiles(ctx context.Context, m *cutover.Migration, in *invocation) error {
	version, err := migrate.ParseVersion(in.world.Version)
	if err == nil {
		m.Files = cutover.ExportDir{FS: in.files, Dir: exportDir, Version: version}
		in.exported, err = m.BackByFiles(ctx)
	}
	return err
}

func callUndo(ctx context.Context, m *cutover.Migration, in *invocation) error {
	if in.world.countOld((*oldHost).isEnabled) == 0 {
		m.Gone = cutover.AllGone
	}
	_, err := m.Undo(ctx)
	return err
}

func callFinish(ctx context.Context, m *cutover.Migration, in *invocation) error {
	_, err := m.Finish(ctx)
	return err
}

func callFinishByForce(ctx context.Context, m *cutover.Migration, in *invocation) error {
	m.Force = true
	_, err := m.Finish(ctx)
	return err
}

// invoke runs a command once, and checks that it has told the truth if it succeeds.
func (op *operator) invoke(c command, p plan, dryRun bool) (*invocation, error) {
	op.Trace.Printf("$ migrate %s%s, in phase %q", c.name, map[bool]string{true: " --dry-run"}[dryRun], op.phase())
	in := op.newInvocation(p, dryRun)
	err := in.run(func(ctx context.Context, m *cutover.Migration) error { return c.call(ctx, m, in) })
	outcome := "succeeds"
	if err != nil {
		outcome = "fails"
	}
	if dryRun {
		op.Count("dry run "+outcome, err)
		return in, err
	}
	op.Count(fmt.Sprintf("%s %s", c.name, outcome), err)
	if now := op.phase(); err == nil && !slices.Contains(c.leadsTo, now) {
		op.Fatalf("%s has succeeded, and the phase is %q", c.name, now)
	}
	return in, err
}

// attempt runs a command as an operator under stress does: perhaps interrupted, and perhaps again.
func (op *operator) attempt(c command) (*invocation, error) {
	if c.name == undo.name && op.judge.hasTakenOver() && op.oldLeader() == nil {
		return nil, errors.ErrUnsupported // nothing can show that a stopped ZooKeeper has taken writes; the guide forbids this
	}
	var p plan
	if !op.noFaults && op.OneIn(2) {
		p = op.drawPlan(c.steps)
	}
	calm := op.isCalm()
	in, err := op.invoke(c, p, false)
	switch {
	case err != nil && in.struck && op.Rand.IntN(3) > 0:
		op.Pause(2 * time.Second)
		op.Count("resumed")
		return op.attempt(c)
	case err == nil && calm && !in.struck && op.OneIn(2):
		op.repeat(c)
	}
	return in, err
}

// isCalm reports whether no fault or second ensemble can make a command fail.
func (op *operator) isCalm() bool {
	return len(op.processes()) == servers && op.newLeader() != nil && !op.firewall.up() && !op.judge.hasDiverged()
}

func (op *operator) repeat(c command) {
	before := op.phase()
	if c.name == backByFiles.name && before == phaseFollowing {
		return // ZooKeeper has gone on from the files, so they can't be written again
	}
	op.Count("repeated")
	if _, err := op.invoke(c, plan{}, false); err != nil && op.isCalm() && op.phase() == before {
		op.Fatalf("%s has succeeded, and fails when it is repeated: %v", c.name, err)
	}
}

// dryRun checks that a dry run leaves a settled system as it was. In any other, invocation.change checks its calls.
func dryRun(op *operator) {
	c := bubble.Pick(op.Rand, commandTable)
	before, settled := op.fingerprint(), op.settled && !op.isJoining() // the join of a killed switch may expire
	_, _ = op.invoke(c, plan{}, true)                                  // either outcome will do
	op.Step()
	if after := op.fingerprint(); settled && after != before {
		op.Fatalf("a dry run of %s has changed\n%s\nto\n%s", c.name, before, after)
	}
}

// fingerprint is what commands change.
func (op *operator) fingerprint() string {
	text := fmt.Sprintf("%s joining=%v", op.phase(), op.isJoining())
	for _, h := range op.olds {
		text += fmt.Sprintf(" running=%v members=%q", h.Running(), h.Members())
	}
	return text
}

func (op *operator) isJoining() bool {
	return slices.ContainsFunc(op.processes(), func(p *process) bool { return p.operator.Migration().Joining })
}
