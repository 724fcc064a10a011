package adminserver

import (
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// Hosts are the names under which the admin port answers. They defend against DNS rebinding: a foreign web page whose
// name is made to resolve to this server counts as the same origin in a browser, but has to send that name as Host.
type Hosts struct {
	Own    []string // the server knows them to be its own
	Listed []string // by the operator; "*" allows all. Without any, only requests over loopback are checked
}

// privateSuffixes end names that no stranger can register.
var privateSuffixes = []string{".localhost", ".local", ".internal", ".home.arpa", ".svc"}

// foreign is the name in a request's Host if it is not allowed; else "".
func (h *Hosts) foreign(r *http.Request) string {
	from, _, _ := net.SplitHostPort(r.RemoteAddr)
	if len(h.Listed) == 0 && !net.ParseIP(from).IsLoopback() {
		return ""
	}
	return h.unknown(r.Host)
}

// unknown is the name in a Host header if it is neither this server's nor private; else "".
func (h *Hosts) unknown(name string) string {
	name = strings.ToLower((&url.URL{Host: name}).Hostname())
	if !strings.Contains(name, ".") || net.ParseIP(name) != nil {
		return ""
	}
	name = strings.TrimSuffix(name, ".")
	is := func(known string) bool {
		return known == "*" || strings.EqualFold(strings.TrimSuffix(known, "."), name)
	}
	if name == "localhost" || slices.ContainsFunc(h.Own, is) || slices.ContainsFunc(h.Listed, is) ||
		slices.ContainsFunc(privateSuffixes, func(suffix string) bool { return strings.HasSuffix(name, suffix) }) {
		return ""
	}
	return name
}
