// Package history reads the history of a Gopherwood ensemble: who changed a znode, what it was before, and every change
// from now on. It also undoes changes. Package change defines the records.
//
//	h, err := history.New([]string{"zk1:8080", "zk2:8080", "zk3:8080"}, history.Options{})
//	for page, err := range h.Feed(ctx, change.Filter{Path: "/app", Scope: change.ScopeSubtree}, cursor) {
//
// # Servers and gaps
//
// Each server keeps a journal of its own and serves it on its admin port. A server's journal can have gaps, for example
// after it has caught up from a snapshot. A Client takes what one server lacks from another, so give it the addresses
// of all of them. What no server has is a *GapError, never a shorter answer. A restore replaces the whole tree; nothing
// reads across that, and the error is a *change.ResetError.
//
// # Permissions
//
// Old values obey ACLs. What the reader may not see is marked (change.Node.Withheld, change.Author.Withheld) or counted
// (change.Page.Withheld).
//
// # Paths
//
// Paths are those of the whole tree. A *client.Client that is passed to this package must not have a chroot, and should
// have the identity that Options.Authorization proves.
package history
