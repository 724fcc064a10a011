package zoocfg

import (
	"math"
	"net"
	"path/filepath"
	"strconv"
	"strings"

	"gopherwood/internal/platform/member"
)

// ClientInterface is the address behind the semicolon of a server's own line, on which alone it serves clients; "" if
// the line leaves that open.
func (c *Config) ClientInterface(self uint64) string {
	for _, l := range c.Servers {
		if l.ID != self || l.ClientHost == "" || member.Nowhere(net.JoinHostPort(l.ClientHost, "0")) {
			continue
		}
		if l.ClientHost != l.Host || !isOwnDynamicFile(c.DynamicFile) {
			return l.ClientHost
		}
	}
	return ""
}

// isOwnDynamicFile says whether a Follower has named a file. There the server's host in front of the client port only says
// where clients connect to, and clientPortAddress has any restriction. ZooKeeper's versions are zxids, and higher.
func isOwnDynamicFile(name string) bool {
	_, suffix, found := strings.Cut(filepath.Base(name), ".dynamic.")
	version, err := strconv.ParseUint(suffix, 16, 64)
	return found && err == nil && version <= math.MaxUint32
}
