package admin

import (
	"net"
	"net/http"
	"net/netip"
)

// FromOwner says whether a request is FromHere, and was made by root or by the user that this process runs as. They can
// read its data directory in any case; other users of the machine cannot. Only Linux tells whose a connection is:
// elsewhere FromOwner is FromHere.
func FromOwner(req *http.Request) bool {
	if !FromHere(req) {
		return false
	}
	local, ok := req.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	if !ok {
		return true // a call within this process
	}
	remote, err := netip.ParseAddrPort(req.RemoteAddr)
	return err == nil && isOwners(remote, local.AddrPort())
}
