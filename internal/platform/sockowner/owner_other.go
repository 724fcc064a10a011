//go:build !linux

package sockowner

import (
	"net/netip"
	"os"
)

func user(_, _ netip.AddrPort) (uid int, found bool) { return os.Geteuid(), true }
