// Package membership decides when an ensemble's members follow the server lists in its configuration files.
//
//	configured List ─▶ Tracker (one per server, on its disk) ─▶ Report ─▶ leader: Plan ─▶ one Raft membership change
//	                      ▲
//	                      └── every applied membership change
//
// A list is an order only from the start at which it was found edited, until it is applied or a later change
// contradicts it. So lists that nobody edited never undo a change that was made by command. Roles and addresses are
// tracked apart: a new port in an otherwise outdated list moves that port and nothing else.
//
// The package has no clock, goroutine or I/O. docs/decisions/forming.md has the reasons.
package membership
