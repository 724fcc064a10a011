package historyview

import (
	"time"

	"gopherwood/internal/coord/history/undoscope"
)

const (
	// maxValueRunes is how much of a value a table shows.
	maxValueRunes = 40
	// maxColumnRunes is how wide one long cell can make its column.
	maxColumnRunes = 48
	// maxListed bounds each list in the text of a plan or its result.
	maxListed = 20
	// maxListedSkips bounds the examples for each reason to skip a znode.
	maxListedSkips = 5

	// lookupGrace is how long a query waits for the other members' admin ports once it has one.
	lookupGrace = time.Second
	// lookupAgainAfter is how long a feed fails before it looks for servers that it does not know yet.
	lookupAgainAfter = 3 * time.Second
	// maxHints bounds the undo commands below a listing, and maxSearches the deletions that are examined for them.
	maxHints    = undoscope.MaxPicked
	maxSearches = 3 * maxHints
	// windowTries is how often a listing of all history begins, if its oldest part expires at that very moment.
	windowTries = 3
	// progressInterval is the time between two lines of progress that do not go to a terminal.
	progressInterval = 2 * time.Second
)
