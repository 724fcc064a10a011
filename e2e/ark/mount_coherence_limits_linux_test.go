package ark

import "time"

// The bounds of TestMountCoherence.
const (
	coherenceSeconds = 12 // of the short run, without the waits for expiry and recovery

	entryNames    = "abcd"    // each letter is a name that a directory may hold
	maxTreeNodes  = 16        // at this size, draws that would add a name remove one instead
	maxTreeFile   = 300 << 10 // bytes; more than the kernel reads ahead
	usualTreeFile = 40 << 10  // bytes; files cross the inline size in both directions
	maxHeldFiles  = 4         // descriptors that stay open on each mount
	maxHeldDirs   = 2         // likewise
	pathDraws     = 12        // attempts to draw a path of the wanted type
	maxSymlinks   = 40        // that Linux follows in one path

	pollersEach    = 2                    // on each mount
	maxPollerPause = 6 * time.Millisecond // between two calls
	pollerPhase    = 100                  // operations, after which other mounts have active pollers
	queuedPolls    = 1024                 // results that wait to be judged; pollers block when there are more
	keptSnapshots  = 10_000               // a call that outlasts so many changes is counted, but not judged
	shownCalls     = 40                   // in a failure message

	// staleLimit is the default --cache-timeout, and two seconds for a busy machine.
	staleLimit = 3 * time.Second
	// expiryEvery is the number of operations between two waits for that limit.
	expiryEvery = 10_000
	// expiryChanges is the number of writes and truncations before such a wait.
	expiryChanges = 20

	maxFaultTime = 5 * time.Second // for which a process is to be stopped or down
	// pausedMountLimit is when a stopped mount is resumed because others wait for it. They may wait for 2 s, once.
	pausedMountLimit = maxFaultTime + 15*time.Second
	// pausedRenames is the number of attempts to rename a directory while a mount is stopped, at least.
	pausedRenames = 5
	// resumeDelay lets a call reach the queue of a stopped mount before it resumes.
	resumeDelay = 30 * time.Millisecond
)
