// Package historyserver is a server's part in the ensemble's history. It feeds the journal (record.go), applies ACLs to
// what is read from it (redact.go), and proposes the writes of an undo (revive.go).
package historyserver
