package archive

import (
	"time"

	"gopherwood/internal/coord/history/timeline"
)

// Defaults of Options.
const (
	DefaultEvery = 6 * time.Hour
	DefaultKeep  = 30 * 24 * time.Hour
)

const (
	// pollInterval is the pause between two requests for changes. It bounds what is lost with the ensemble.
	pollInterval = time.Second
	// idleInterval is how often an archive records that nothing has changed.
	idleInterval = 5 * time.Second
	// segmentBytes and segmentAge are the size and the age at which a file of changes is sealed.
	segmentBytes = 32 << 20
	segmentAge   = time.Hour

	// gapPatience is how long a chain waits for a server that is down and may have what the others lack.
	gapPatience = 15 * time.Second
	// minBackupPause and maxBackupPause bound the pause after a failed backup, and between those that gaps cause. It doubles
	// each time.
	minBackupPause = time.Second
	maxBackupPause = time.Minute
	// backupTimeout bounds a pause in the transfer of a backup, including the wait for its snapshot.
	backupTimeout = 30 * time.Minute
	// statusTimeout bounds the wait for the other members' status once one has answered.
	statusTimeout = 2 * time.Second
	// surveyInterval is how often the ensemble's clock is read.
	surveyInterval = time.Minute
	// maxSkew is how far clocks may differ and all be right.
	maxSkew = timeline.SkewMs * time.Millisecond
	// repeatInterval is how often a lasting failure is logged.
	repeatInterval = time.Minute

	// commitSlack is how long after its timestamp a write may still commit under a leader that has a quorum.
	commitSlack = time.Minute
	// maxRelistings bounds how often a reader starts over because the archiver has added or expired files.
	maxRelistings = 3
	// maxStepsShown bounds the steps back in time that Verify lists.
	maxStepsShown = 20
	// maxExcludedShown bounds the paths that a restore lists as text.
	maxExcludedShown = 20
)

// maxSourcesBytes bounds the list of servers.
const maxSourcesBytes = 64 << 10
