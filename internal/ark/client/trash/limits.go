package trash

import "time"

const (
	removalPause = 10 * time.Second // that ends a burst of removals
	removalBreak = 5 * time.Minute  // after which the next one can't be the rest of an interrupted one
)
