package daemon

import (
	"log/slog"
	"path/filepath"
	"slices"

	"gopherwood/internal/coord/history/journal"
)

func (c *Config) journalDir() string { return filepath.Join(c.DataDir, journal.DirName) }

func (c *Config) hasJournal() bool {
	names, _ := c.Env.FS.List(c.DataDir) // the replica reports a data directory that it cannot read
	return slices.Contains(names, journal.DirName)
}

// openJournal returns nil if history is disabled. The replica locks the data directory only later, so an existing journal
// is opened under that lock: it may belong to a server that is running.
func (c *Config) openJournal() (*journal.Journal, error) {
	if c.History.Disabled {
		return nil, nil
	}
	if c.hasJournal() {
		lock, err := c.Env.FS.Lock(filepath.Join(c.DataDir, lockFile), "a server that is starting")
		if err != nil {
			return nil, &SetupError{Part: PartReplica, Err: err}
		}
		defer lock.Close()
	}
	return journal.Open(journal.Options{
		QueueBytes: int(min(c.memoryPlan().Buffer(), journal.DefaultQueueBytes)),
		FS:         c.Env.FS, Dir: c.journalDir(), MaxAge: c.History.MaxAge, MaxBytes: c.History.MaxBytes, Log: c.Log,
	})
}

// lockFile is the replica's lock in the data directory.
const lockFile = "LOCK"

func closeJournal(j *journal.Journal, log *slog.Logger) {
	if j == nil {
		return
	}
	if err := j.Close(); err != nil {
		log.Warn("the end of the history could not be saved", "error", err)
	}
}

// removeDisabledJournal deletes what an earlier run has recorded, once the data directory is known to be this server's.
func (c *Config) removeDisabledJournal() {
	if !c.History.Disabled || !c.hasJournal() {
		return
	}
	if err := journal.Remove(c.Env.FS, c.journalDir()); err != nil {
		c.Log.Warn("history is disabled, but what was recorded could not be deleted", "error", err)
		return
	}
	c.Log.Info("history is disabled; deleted what was recorded", "directory", c.journalDir())
}
