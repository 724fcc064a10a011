// Package undoscope decides what an undo has to cover. A [Finder] picks the deletions in a listing of history that may
// be mistakes, and a [Search] widens each to the whole operation that it was part of. Neither changes anything.
package undoscope

import "time"

const (
	// deletionLookback is how long before a delete the beginning of its deleteall is first looked for.
	deletionLookback = 10 * time.Minute
	// MaxPicked bounds the deletions that each of a Finder's rules picks.
	MaxPicked = 10
)
