package datadir

import "time"

const (
	maxAsideDepth = 4 // of directories with old data inside each other
	// maxPredecessors bounds the recoveries in a row that a data directory remembers.
	maxPredecessors = 16
	// scanBytes is how much of a survivor's log is read at a time.
	scanBytes = 4 << 20
	// asidePoll is how often a server looks whether data that was set aside is still there.
	asidePoll = 500 * time.Millisecond
	// MaxLocalBytes bounds the file "local", and a server list from another member.
	MaxLocalBytes = 256 << 10
	// maxLogsAside is how many logs a server moves aside before it refuses to rejoin. Each stands for one failed disk
	// or one rollback, so a server only gets there if rejoining does not help.
	maxLogsAside = 16
	// MaxPeers bounds the list of servers.
	MaxPeers = 64
)
