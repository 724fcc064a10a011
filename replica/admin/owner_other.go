//go:build !linux

package admin

import "net/netip"

func isOwners(_, _ netip.AddrPort) bool { return true }
