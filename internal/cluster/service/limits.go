package service

import "time"

const (
	// startPatience is how long a server that has loaded its data may wait for its peers before it counts as started.
	// Otherwise, starting the servers of a new cluster one after the other would hang at the first one.
	startPatience = 30 * time.Second
	// pollStarting and pollStarted are the intervals between two checks of the server, before and after it has started.
	pollStarting, pollStarted = 50 * time.Millisecond, time.Second
)
