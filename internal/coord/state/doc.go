// Package state has what all parts of a server share: the [Store], which is the tree with its lock, and the server's
// [Readiness]. The packages below it are the state machine itself.
package state
