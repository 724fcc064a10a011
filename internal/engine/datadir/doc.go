// Package datadir decides whose data a server's directory holds, and whether it may serve.
//
//	configuration, files, other servers ──▶ Facts ──▶ Decide ──▶ Reason ──▶ Action
//
// A [Dir] gathers the facts in steps and asks after each, because a log must not be opened before it is known whose it
// is. The zero value of a fact means that nothing was found, or that nobody has looked yet. The runtime adds what other
// servers say, and carries out the actions that involve them. [Decide] itself is a pure table.
//
// A [Source] reads the directory of a stopped server, and a [LineageTracker] knows which data the ensemble lacks.
package datadir
