package sockowner

import (
	"net/netip"
	"strings"
	"testing"
)

func TestSocketUser(t *testing.T) {
	const table = "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n" +
		"0: S:1F90 A:0001 01 0:0 00:0 0     0 0 11\n" + // the server's end
		"1: A:0001 S:1F90 01 0:0 00:0 0  1234 0 12\n" +
		"2: A:0002 S:1F90 05 0:0 03:0 0     0 0 0\n" // closed by its process
	if uid, found := socketUser(strings.NewReader(table), "A:0001", "S:1F90"); uid != 1234 || !found {
		t.Errorf("an open one: %d, %v", uid, found)
	}
	if _, found := socketUser(strings.NewReader(table), "A:0002", "S:1F90"); found {
		t.Error("a closed one counts as root's")
	}
}

func TestConnectionThatNobodyHas(t *testing.T) {
	if _, trusted := Trusted(netip.MustParseAddrPort("127.0.0.1:1"), netip.MustParseAddrPort("127.0.0.1:2")); trusted {
		t.Error("it is trusted")
	}
}
