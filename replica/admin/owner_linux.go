package admin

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

// isOwners says whether the socket on this machine that connects from one address to another is root's or this user's.
func isOwners(from, to netip.AddrPort) bool {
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
			return uid == 0 || uid == os.Geteuid()
		}
	}
	return false
}

// The columns of /proc/net/tcp.
const (
	columnLocal  = 1
	columnRemote = 2
	columnUID    = 7
	columnInode  = 9
)

// socketUser finds a socket in such a table. One that its process has closed has no inode, and is listed as root's.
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

// procAddr is an address as the table has it: words of four bytes in the machine's order, and the port.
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
