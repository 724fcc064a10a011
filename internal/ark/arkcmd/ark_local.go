package arkcmd

import (
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A member of a cluster does not listen on the commands' default address, and may not be a metadata server at all. So
// the systemd service publishes its cluster's metadata servers in its RuntimeDirectory, which is removed when it stops.
const (
	serviceRuntimeDir = "/run/gopherwood-ark"
	serversFile       = "servers"
)

// publishServers writes the list for all users to read. It does nothing if dir is empty.
func publishServers(dir string, masters map[uint16]string) error {
	if dir == "" {
		return nil
	}
	name, list := filepath.Join(dir, serversFile), strings.Join(slices.Sorted(maps.Values(masters)), ",")
	if err := os.WriteFile(name, []byte(list+"\n"), 0o644); err != nil {
		return err
	}
	return os.Chmod(name, 0o644) // whatever the umask
}

// localServers is the list that was published in dir. It is standalone if there is none, or if a server listens there.
func localServers(dir, standalone string) string {
	text, _ := os.ReadFile(filepath.Join(dir, serversFile)) // missing unless the service runs
	list := strings.TrimSpace(string(text))
	if list == "" || list == standalone {
		return standalone
	}
	if conn, err := net.DialTimeout("tcp", standalone, probeTimeout); err == nil {
		_ = conn.Close() // nothing was sent
		return standalone
	}
	return list
}
