package mount

import "time"

const (
	// probeTimeout bounds the wait for an existing mount to show whether its process is alive.
	probeTimeout = 2 * time.Second
	// abortGrace is how long a mount whose connection has ended may stay in the table before it counts as aborted:
	// umount -f ends the connection first.
	abortGrace = 250 * time.Millisecond
	// drainTimeout is how long requests are still served after unmounting. It is used up only if files are still open,
	// or the file system is also mounted elsewhere.
	drainTimeout = time.Second
	// exitWait is how long a killed process may take to exit before its guard considers it stuck.
	exitWait = 500 * time.Millisecond
	// restartPause is the minimum time between two starts of a process.
	restartPause = time.Second
	// repeatWindow is the time in which a second signal counts as a duplicate of the first: timeout(1) sends two.
	repeatWindow = 500 * time.Millisecond
)
