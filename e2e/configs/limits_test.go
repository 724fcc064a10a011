package configs

import "time"

const (
	// minSets guards against a test that finds no sets.
	minSets = 20
	// outsiderLimit is how long a server with wrong credentials gets to join, after the others have served all clients.
	outsiderLimit = 3 * time.Second
)
