package admin

import (
	"net"
	"net/http"
	"net/netip"

	"gopherwood/internal/platform/sockowner"
)

// FromOwner reports whether a request is local ([FromHere]) and was made by root or by the user that runs this process.
// Unlike other local users, those two can already read the data directory. Only Linux reveals the owner of a
// connection; on other systems FromOwner is the same as FromHere.
func FromOwner(req *http.Request) bool {
	if !FromHere(req) {
		return false
	}
	local, ok := req.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	if !ok {
		return true // a call within this process
	}
	remote, err := netip.ParseAddrPort(req.RemoteAddr)
	if err != nil {
		return false
	}
	_, trusted := sockowner.Trusted(remote, local.AddrPort())
	return trusted
}
