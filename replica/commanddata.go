package replica

import "hash/crc32"

// commandGuard keeps an Apply that changes Command.Data from changing the log entry, which other members may still be sent.
// Small commands are copied. That would cost large ones a fifth more CPU time, so they are checked instead.
type commandGuard struct {
	on   bool   // constant: there are other members
	slab []byte // its free part takes the next copies. It is never reused, so a command that Apply keeps stays whole
}

// maxCopiedCommandBytes is the largest command of which Apply gets a copy.
const maxCopiedCommandBytes = 16 << 10

var commandTable = crc32.MakeTable(crc32.Castagnoli)

const commandChanged = "it has changed Command.Data, which belongs to the log; copy the data first"

// apply calls sm.Apply, and panics like it if that has changed the log's data.
func (g *commandGuard) apply(sm StateMachine, c Command) any {
	switch size := len(c.Data); {
	case !g.on, size == 0:
	case size <= maxCopiedCommandBytes:
		if size > len(g.slab) {
			g.slab = make([]byte, maxCopiedCommandBytes)
		}
		copy(g.slab, c.Data)
		c.Data, g.slab = g.slab[:size:size], g.slab[size:]
	default:
		sum := crc32.Checksum(c.Data, commandTable)
		result := sm.Apply(c)
		if sum != crc32.Checksum(c.Data, commandTable) {
			panic(commandChanged)
		}
		return result
	}
	return sm.Apply(c)
}
