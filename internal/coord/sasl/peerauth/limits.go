package peerauth

import "time"

// lookupTimeout bounds the search for a host's real name, so that a login still has time to finish.
const lookupTimeout = 2 * time.Second
