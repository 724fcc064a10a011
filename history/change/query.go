package change

import (
	"fmt"
	"strings"

	"gopherwood/internal/platform/errclass"
	"gopherwood/zk"
)

// Scope is which changes a Filter selects, relative to its path.
type Scope uint8

// The scopes.
const (
	ScopeNode     Scope = iota // changes of the znode itself
	ScopeChildren              // those, and the creation and deletion of its children
	ScopeSubtree               // changes of the znode and of all its descendants
)

// Filter selects changes.
type Filter struct {
	Path  string
	Scope Scope
	Op    Op // 0: all
}

// Everything is the filter that selects all changes.
var Everything = Filter{Path: zk.Root, Scope: ScopeSubtree}

// Matches reports whether the filter selects an operation on path.
func (f Filter) Matches(op Op, path string) bool {
	switch {
	case f.Op != 0 && op != f.Op:
		return false
	case path == f.Path:
		return true
	case f.Scope == ScopeChildren:
		return (op == OpCreate || op == OpDelete) && zk.Parent(path) == f.Path
	}
	return f.Scope == ScopeSubtree && Within(path, f.Path)
}

// Within reports whether path is top or one of its descendants.
func Within(path, top string) bool {
	return top == zk.Root || strings.HasPrefix(path, top) && (len(path) == len(top) || path[len(top)] == '/')
}

// Page is one answer to a query: all selected transactions with a zxid in (After, Through].
type Page struct {
	Ensemble     string // the ensemble's ID
	After        int64
	Through      int64 // the next query's cursor; it advances even if nothing was selected
	Last         int64 // the last zxid that the server had recorded; more follows if Through is below it
	Transactions []Transaction
	Withheld     int // selected changes that are missing because the reader may not see their paths

	// Start is set if the query had neither a cursor nor a time. The page then begins with this interval, the newest.
	Start *Interval
}

// Interval is a stretch of history without a gap or a reset: every change with a zxid in (After, Through].
type Interval struct {
	After, Through  int64
	FromMs, UntilMs int64 // the times that it covers; FromMs is 0 if it begins with the ensemble
	Reset           bool  // it begins with a reset, whose zxid is After
}

// Status describes one server's history.
type Status struct {
	Ensemble  string      `json:"ensemble"`
	Server    uint64      `json:"server"`
	Enabled   bool        `json:"enabled"`
	Intervals []Interval  `json:"intervals"` // oldest first
	Bytes     int64       `json:"bytes"`     // on disk
	MaxBytes  int64       `json:"maxBytes"`
	MaxAgeMs  int64       `json:"maxAgeMs"`
	Excluded  []string    `json:"excluded,omitempty"` // subtrees whose data is not recorded
	Evicted   []string    `json:"evicted,omitempty"`  // subtrees that last lost their oldest changes to make room
	Revive    ReviveState `json:"revive"`
	Problem   string      `json:"problem,omitempty"` // why recording has last failed, while it does; "" if it works
}

// GapError says that the changes right after a zxid, or at a time, are not available.
type GapError struct {
	After     int64      // the cursor; 0 if TimeMs is set
	TimeMs    int64      // the time that was asked for; 0 if After is set
	Intervals []Interval // what is available
}

// Error names what is missing.
func (e *GapError) Error() string {
	if e.TimeMs != 0 {
		return "the history does not cover that time"
	}
	return fmt.Sprintf("the history has a gap after zxid %#x", e.After)
}

// ClockError says that a time cannot be turned into a zxid, because a clock was wrong when the writes around it were
// stamped. The time stands for one of the zxids from After to Through.
type ClockError struct {
	TimeMs         int64 // the time that was asked for
	After, Through int64
}

// Error names the zxids.
func (e *ClockError) Error() string {
	return fmt.Sprintf("a server's clock was wrong, so the zxid at that time is unknown: it is between %#x and %#x; pass a zxid instead of the time",
		e.After, e.Through)
}

// Is classifies the error for Gopherwood's commands.
func (*ClockError) Is(target error) bool { return target == errclass.NoHistory }

// ResetError says that the whole tree was replaced, by a restore or a reload from ZooKeeper. Earlier cursors end there.
type ResetError struct {
	Zxid   int64 // a cursor from which the new history continues
	TimeMs int64 // 0: unknown
}

// Error names the reset.
func (e *ResetError) Error() string {
	return fmt.Sprintf("the whole tree was replaced at zxid %#x, and history does not continue across that", e.Zxid)
}
