// Package background connects a replica with a state machine of this module that flushes its database in the background.
package background

import "context"

// Flusher keeps a slow disk from holding up the commands of a Durable machine that buffers its commits in memory. Like
// a machine without a database, such a one is given committed entries that are not durable on this member yet.
type Flusher struct {
	// Flush takes the place of Durable.Flush before a checkpoint. It runs where that is written, while commands are
	// applied, and not before the checkpoint's entry is in this member's log.
	Flush func(context.Context) error
	// AwaitLog is set by the replica. It returns when all that has been applied is in this member's log. The machine
	// calls it before a commit may reach its disk.
	AwaitLog func(context.Context) error
}
