// Package sockowner finds out who has opened a TCP connection from this host.
package sockowner

import (
	"net/netip"
	"os"
)

// Trusted returns the user of the local socket with the given endpoints, and whether that is root or this process's
// user. Only Linux reveals the user; other systems report this process's own.
func Trusted(from, to netip.AddrPort) (uid int, trusted bool) {
	uid, found := user(from, to)
	return uid, found && (uid == 0 || uid == os.Geteuid())
}
