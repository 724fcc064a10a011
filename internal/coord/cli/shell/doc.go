// Package shell is the commands that talk to an ensemble as a client: get, set, ls, watch, status, history, undo, lock,
// register and the like.
package shell
