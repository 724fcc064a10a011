package recipe

import "time"

const (
	// cleanPatience is how long a call that has failed, or Release, waits for its node to be gone. After that the removal
	// goes on by itself for as long as the client lives.
	cleanPatience = 2 * time.Second

	// maxDataBytes is less than what a server takes in one request (jute.maxbuffer), unless it was told to take less.
	maxDataBytes = 1 << 20 * 9 / 10

	// maxInheritedVersion bounds the version that a Group's member takes over from the one it replaces: each step costs an
	// operation in the transaction. Beyond it the versions begin at 0 again.
	maxInheritedVersion = 32

	// maxCacheNodes bounds a Cache. A million nodes of 100 bytes take some 400 MB.
	maxCacheNodes = 1 << 20
	// readsAtOnce is how many nodes a Cache reads at a time.
	readsAtOnce = 256

	// keepPause and keepPauseMax bound the pause before Keep begins again; it doubles with each session that did not
	// outlive its pause.
	keepPause    = 100 * time.Millisecond
	keepPauseMax = 10 * time.Second
)
