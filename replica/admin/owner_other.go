//go:build !linux

package admin

import "net/netip"

func isOwnerSocket(_, _ netip.AddrPort) bool { return true }
