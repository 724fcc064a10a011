// Package clustercmd is the command cluster: membership, backups, recovery and diagnosis, over the admin ports of any
// service that embeds package replica.
package clustercmd
