package sockowner

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"sync"
)

// endpoints are a socket's local and remote address, as a table has them.
type endpoints [2]string

// lookup is one reading of the tables, for all callers that were waiting when it began.
type lookup struct {
	once   sync.Once
	owners map[endpoints]int // has the wanted sockets, with unknownUser unless they were found
}

const unknownUser = -1

var (
	reading sync.Mutex // held during a lookup
	mu      sync.Mutex
	next    *lookup // has not begun; guarded by mu
)

// user reads the tables of all sockets. Concurrent calls share that, or a burst of them would take quadratic time.
func user(from, to netip.AddrPort) (uid int, found bool) {
	v4 := endpoints{procAddr(from, false), procAddr(to, false)}
	v6 := endpoints{procAddr(from, true), procAddr(to, true)}
	mu.Lock()
	if next == nil {
		next = &lookup{owners: make(map[endpoints]int)}
	}
	l := next
	l.owners[v4], l.owners[v6] = unknownUser, unknownUser
	mu.Unlock()
	l.once.Do(l.run)
	uid = max(l.owners[v4], l.owners[v6])
	return max(uid, 0), uid != unknownUser
}

func (l *lookup) run() {
	reading.Lock()
	defer reading.Unlock()
	mu.Lock()
	next = nil
	mu.Unlock()
	for _, name := range []string{"/proc/self/net/tcp", "/proc/self/net/tcp6"} {
		if f, err := os.Open(name); err == nil {
			findOwners(f, l.owners)
			_ = f.Close() // it was only read
		}
	}
}

// The columns of /proc/net/tcp.
const (
	columnLocal  = 1
	columnRemote = 2
	columnUID    = 7
	columnInode  = 9
)

// findOwners sets the owners of the wanted sockets that such a table has. It skips closed sockets, which have no inode
// and are listed as root's.
func findOwners(table io.Reader, wanted map[endpoints]int) {
	for lines := bufio.NewScanner(table); lines.Scan(); {
		f := strings.Fields(lines.Text())
		if len(f) <= columnInode || f[columnInode] == "0" {
			continue
		}
		socket := endpoints{f[columnLocal], f[columnRemote]}
		if uid, err := strconv.Atoi(f[columnUID]); err == nil && wanted[socket] == unknownUser {
			wanted[socket] = uid
		}
	}
}

// procAddr formats an address as in the table: 32-bit words in native byte order, then the port.
func procAddr(a netip.AddrPort, v6 bool) string {
	b := a.Addr().Unmap().AsSlice()
	if v6 {
		whole := a.Addr().As16()
		b = whole[:]
	}
	var text strings.Builder
	for ; len(b) > 0; b = b[4:] {
		fmt.Fprintf(&text, "%08X", binary.NativeEndian.Uint32(b))
	}
	return fmt.Sprintf("%s:%04X", text.String(), a.Port())
}
