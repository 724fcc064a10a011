// Package offline works without a running server: it reads backups and data directories, and makes the directory of a
// new ensemble from a backup, from a survivor's log, or from a given state. The public package replica documents its
// exported functions.
package offline
