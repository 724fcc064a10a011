package replica

import (
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/peer"
)

// The runtime passes the stepped core's contract on to its state machine, whose optional interfaces package fsm lists.
type (
	Command      = node.Command
	StateMachine = node.StateMachine
	View         = node.View
	Leadership   = node.Leadership
	Member       = peer.Member
	MemberStatus = node.MemberStatus
	Waiter       = node.Waiter
)

// WaiterFunc is a function as a Waiter.
type WaiterFunc func(result any, err error)

// Done implements Waiter.
func (f WaiterFunc) Done(result any, err error) { f(result, err) }
