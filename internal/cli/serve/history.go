package serve

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/pflag"

	"gopherwood/internal/cli/cliutil"
	"gopherwood/internal/server/journal"
	"gopherwood/internal/vfs"
	"gopherwood/internal/zoocfg"
)

// historyFlags are the bounds of the history.
type historyFlags struct {
	age, bytes string
	exclude    []string

	zoocfg.History // what the flags and the file come to
}

func (h *historyFlags) flags(f *pflag.FlagSet) {
	f.StringVar(&h.age, "history", "7d", "keep old values and their authors for this `duration`, for history and undo; 0 disables history and deletes it")
	f.StringVar(&h.bytes, "history-bytes", "1GiB", "maximum `size` of the history on disk; 0 disables history and deletes it")
	f.StringArrayVar(&h.exclude, "history-exclude", nil, "record no data for this `path` and its descendants; repeatable")
	cliutil.GroupFlags(f, "History", "history", "history-bytes", "history-exclude")
}

// resolveHistory lets the file decide where no flag was given. The excluded paths of both apply, so that adding one cannot
// expose another.
func (s *settings) resolveHistory() (err error) {
	h := &s.history
	if h.History = s.file.History; s.given("history") || !s.file.Has("history.maxAge") {
		if h.MaxAge, err = zoocfg.ParseHistoryAge(h.age); err != nil {
			return cliutil.Usagef("--history %q %v", h.age, err)
		}
	}
	if s.given("history-bytes") || !s.file.Has("history.maxBytes") {
		if h.MaxBytes, err = zoocfg.ParseHistoryBytes(h.bytes); err != nil {
			return cliutil.Usagef("--history-bytes %q %v", h.bytes, err)
		}
	}
	for _, path := range h.exclude {
		if err := zoocfg.CheckHistoryPath(path); err != nil {
			return cliutil.Usagef("--history-exclude %q %v", path, err)
		}
	}
	h.Exclude = slices.Compact(slices.Sorted(slices.Values(slices.Concat(h.Exclude, h.exclude))))
	return nil
}

func (h *historyFlags) enabled() bool { return h.MaxAge > 0 && h.MaxBytes > 0 }

func (s *settings) journalDir() string { return filepath.Join(s.dataDir, journal.DirName) }

// openJournal returns nil if history is disabled. The replica locks the data directory only later, so an existing journal
// is opened under that lock: it may belong to a server that is running.
func (s *settings) openJournal(log *slog.Logger) (*journal.Journal, error) {
	if !s.history.enabled() {
		return nil, nil
	}
	if _, err := os.Stat(s.journalDir()); err == nil {
		lock, err := vfs.OS().Lock(filepath.Join(s.dataDir, lockFile), "a server that is starting")
		if err != nil {
			return nil, s.explainStart(err)
		}
		defer lock.Close()
	}
	return journal.Open(journal.Options{Dir: s.journalDir(), MaxAge: s.history.MaxAge, MaxBytes: s.history.MaxBytes, Log: log})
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
func (s *settings) removeDisabledJournal(log *slog.Logger) {
	if _, err := os.Stat(s.journalDir()); err != nil || s.history.enabled() {
		return
	}
	if err := journal.Remove(nil, s.journalDir()); err != nil {
		log.Warn("history is disabled, but what was recorded could not be deleted", "error", err)
		return
	}
	log.Info("history is disabled; deleted what was recorded", "directory", s.journalDir())
}
