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
)

func user(from, to netip.AddrPort) (uid int, found bool) {
	for _, table := range []struct {
		name string
		v6   bool
	}{{"/proc/self/net/tcp", false}, {"/proc/self/net/tcp6", true}} {
		f, err := os.Open(table.name)
		if err != nil {
			continue
		}
		uid, found := socketUser(f, procAddr(from, table.v6), procAddr(to, table.v6))
		_ = f.Close() // it was only read
		if found {
			return uid, true
		}
	}
	return 0, false
}

// The columns of /proc/net/tcp.
const (
	columnLocal  = 1
	columnRemote = 2
	columnUID    = 7
	columnInode  = 9
)

// socketUser returns the owner of a socket in such a table. It skips closed sockets, which have no inode and are listed
// as root's.
func socketUser(table io.Reader, local, remote string) (uid int, found bool) {
	for lines := bufio.NewScanner(table); lines.Scan(); {
		f := strings.Fields(lines.Text())
		if len(f) > columnInode && f[columnLocal] == local && f[columnRemote] == remote && f[columnInode] != "0" {
			uid, err := strconv.Atoi(f[columnUID])
			return uid, err == nil
		}
	}
	return 0, false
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
