package serve

import (
	"slices"

	"github.com/spf13/pflag"

	"gopherwood/internal/coord/zoocfg"
	"gopherwood/internal/platform/cliutil"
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
