package server

import "fmt"

const (
	baseDescriptors = 32 // for listeners, the metadata log, and links to other servers
	diskDescriptors = 48 // for a disk's first file of each block size, their checksums, and the log of its table
	minConnections  = 32
	handleShare     = 8 // further handles of block files get this fraction of what is left
)

// descriptorBudget divides the limit of open files. The databases take up to a quarter of it, and the admin port a
// sixteenth.
type descriptorBudget struct {
	connections int
	handles     int // see chunkstore.Config.Handles
}

func budgetDescriptors(limit, disks int) (descriptorBudget, error) {
	fixed := baseDescriptors + disks*diskDescriptors
	left := limit - limit/4 - limit/16 - fixed
	b := descriptorBudget{connections: min(limit/2, left-left/handleShare), handles: left / handleShare / 2}
	if b.connections < minConnections {
		return b, fmt.Errorf("the limit of %d open files is too low for a server with %d disks: "+
			"raise it to at least %d (LimitNOFILE, ulimit -n)", limit, disks, 2*(fixed+minConnections))
	}
	return b, nil
}
