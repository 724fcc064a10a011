package migrate

import (
	"context"
	"net"
	"slices"
	"strings"

	"gopherwood/internal/platform/member"
)

// nameClientPorts completes the lines of an ordinary zoo.cfg from the client addresses in servers: it adds the client
// ports that they lack, and a host in place of 0.0.0.0. identify finds the server behind an address whose host is that
// of no line, or of several.
func nameClientPorts(lines member.Lines, servers string, identify func(addr string) (uint64, bool)) {
	var aliases []string
	for addr := range strings.SplitSeq(servers, ",") {
		addr = strings.TrimSpace(addr)
		host, _, _ := net.SplitHostPort(addr) // "" matches no line
		var found []uint64
		for id, l := range lines {
			if l.Host == host {
				found = append(found, id)
			}
		}
		if len(found) == 1 {
			complete(lines, found[0], addr)
		} else {
			aliases = append(aliases, addr)
		}
	}
	for _, addr := range aliases {
		if !isIncomplete(lines) {
			return
		}
		if id, ok := identify(addr); ok {
			complete(lines, id, addr)
		}
	}
}

func isIncomplete(lines member.Lines) bool {
	lacksAddress := func(id uint64) bool { return lines[id].ClientPort == 0 || lines[id].Unspecified() }
	return slices.ContainsFunc(lines.IDs(), lacksAddress)
}

func complete(lines member.Lines, id uint64, addr string) {
	l, listed := lines[id]
	if !listed {
		return
	}
	if l.Unspecified() {
		l.Host, _, _ = net.SplitHostPort(addr) // a session was opened there
	}
	if l.ClientPort == 0 {
		l.SetClientAddr(addr)
	}
	lines[id] = l
}

// serverAt returns the ID of the ZooKeeper at a client address, which is the top byte of the session IDs that it
// issues.
func (n Network) serverAt(ctx context.Context, addr string) (uint64, bool) {
	ctx, cancel := context.WithTimeout(ctx, identifyTimeout)
	defer cancel()
	c, err := n.session(ctx, addr)
	if err != nil {
		return 0, false
	}
	defer c.Close()
	return uint64(c.SessionID()) >> 56, true
}
