package main

import "time"

const (
	// stageLimit is how long a stage may take, before scaling. A longer test has to be split.
	stageLimit = 15 * time.Minute
	// yieldLimit is how long a background stage keeps its low priority, so that the others cannot make it time out.
	yieldLimit = 7 * time.Minute
	// stopLimit is how long the processes of a stopped stage may clean up before they are killed.
	stopLimit = 20 * time.Second
	// maxLineBytes is the length at which a line of a log is split.
	maxLineBytes = 4096
	// maxDetailRunes bounds the explanation of a result.
	maxDetailRunes = 200
	// excerptLines is how much of a log is printed for a failure, and contextLines how much of that precedes each
	// failed test.
	excerptLines, contextLines = 200, 40
)
