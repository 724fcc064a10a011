package replica

import (
	"io"

	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/node"
	engine "gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/member"
)

// adapter is a StateMachine as the runtime takes one.
type adapter struct {
	sm       StateMachine
	commands commandGuard
}

// adapt returns nil for nil. shared says that other members may still be sent the commands that sm gets.
func adapt(sm StateMachine, shared bool) node.StateMachine {
	if sm == nil {
		return nil
	}
	a := &adapter{sm: sm, commands: commandGuard{on: shared}}
	m := fsm.DescribeAdapter(a, sm)
	if _, ok := sm.(LeaderObserver); ok {
		m.LeaderObserver = a
	}
	if _, ok := sm.(MembersObserver); ok {
		m.MembersObserver = a
	}
	if _, ok := sm.(MessageHandler); ok {
		m.MessageHandler = a
	}
	return m
}

func (a *adapter) Apply(c node.Command) any {
	return a.commands.apply(a.sm, Command{
		Index: c.Index, Term: c.Term, TimeMs: c.TimeMs, ClockMs: c.ClockMs, Origin: uint64(c.Origin), Data: c.Data,
	})
}

func (a *adapter) View() (node.View, error)  { return a.sm.View() }
func (a *adapter) Restore(r io.Reader) error { return a.sm.Restore(r) }

func (a *adapter) LeaderChanged(l node.Leadership) {
	a.sm.(LeaderObserver).LeaderChanged(leadershipOf(l))
}

func (a *adapter) MembersChanged(members []engine.Member, joint bool) {
	a.sm.(MembersObserver).MembersChanged(convert(members, memberOf), joint)
}

func (a *adapter) Message(from member.ID, data []byte) {
	a.sm.(MessageHandler).Message(uint64(from), data)
}

func leadershipOf(l node.Leadership) Leadership {
	return Leadership{Leader: uint64(l.Leader), Term: l.Term, Mine: l.Mine}
}

// convert maps a slice, and keeps nil apart from an empty one.
func convert[From, To any](from []From, one func(From) To) []To {
	if from == nil {
		return nil
	}
	to := make([]To, len(from))
	for i := range from {
		to[i] = one(from[i])
	}
	return to
}
