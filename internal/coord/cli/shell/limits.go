package shell

import "time"

// The bounds of commands that read or delete whole subtrees.
const (
	// MaxListingBytes bounds one reply. ZooKeeper sends all names of a node's children at once.
	MaxListingBytes = 1 << 30

	// sortBytes bounds what is sorted in memory, counting stringOverheadBytes for each string. Each further such amount
	// takes runBufferBytes while it is merged.
	sortBytes           = 16 << 20
	stringOverheadBytes = 24
	runBufferBytes      = 32 << 10

	// walkers is how many nodes are read at the same time.
	walkers = 32

	// tableRows is how many rows of a table share their column widths.
	tableRows = 10_000

	// maxLeftOut bounds how many unreadable nodes an error names.
	maxLeftOut = 50

	// progressDelay is how long a command runs before it shows progress, and progressInterval how often it updates it.
	progressDelay    = time.Second
	progressInterval = 250 * time.Millisecond
)

// cursorInterval is the least time between two lines of history --cursors.
const cursorInterval = 5 * time.Second

// maxACLWrites bounds the znodes that acl replace works on at a time.
const maxACLWrites = 64
