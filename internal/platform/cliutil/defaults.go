package cliutil

import "time"

// Default ports and addresses.
const (
	DefaultClientPort = 2181
	DefaultAdminPort  = 8080
	DefaultServer     = "127.0.0.1:2181"
	DefaultAdmin      = "127.0.0.1:8080"
	// ArkPort is an Ark server's port for clients and other servers. The next one is for Raft between metadata servers,
	// and the one after that is the admin port.
	ArkPort = 7400
)

const (
	// DefaultTimeout bounds a shell command.
	DefaultTimeout = 10 * time.Second
	// WordTimeout bounds one four-letter word.
	WordTimeout = 3 * time.Second
)
