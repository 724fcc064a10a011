// Package fsm has what the runtime and the offline tools both need in order to call a state machine that they do not
// trust: its optional interfaces, checked snapshot streams, and errors that name the method and the command.
package fsm
