package sockowner

import (
	"maps"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"testing"
)

func TestFindOwners(t *testing.T) {
	const table = "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n" +
		"0: S:1F90 A:0001 01 0:0 00:0 0     0 0 11\n" + // the server's end
		"1: A:0001 S:1F90 01 0:0 00:0 0  1234 0 12\n" +
		"2: A:0002 S:1F90 05 0:0 03:0 0     0 0 0\n" // closed by its process
	open, closed := endpoints{"A:0001", "S:1F90"}, endpoints{"A:0002", "S:1F90"}
	owners := map[endpoints]int{open: unknownUser, closed: unknownUser}
	findOwners(strings.NewReader(table), owners)
	if want := (map[endpoints]int{open: 1234, closed: unknownUser}); !maps.Equal(owners, want) {
		t.Errorf("got %v, want %v", owners, want)
	}
}

func TestConcurrentLookupsGetTheirOwnAnswers(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	to := l.Addr().(*net.TCPAddr).AddrPort()
	var calls sync.WaitGroup
	defer calls.Wait()
	for i := range uint16(100) {
		c, err := net.Dial("tcp", to.String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		calls.Go(func() {
			if uid, found := user(c.LocalAddr().(*net.TCPAddr).AddrPort(), to); uid != os.Geteuid() || !found {
				t.Errorf("an open connection: %d, %v", uid, found)
			}
		})
		calls.Go(func() {
			if _, found := user(netip.AddrPortFrom(to.Addr(), i+1), to); found {
				t.Errorf("found a connection from port %d", i+1)
			}
		})
	}
}

func TestConnectionThatNobodyHas(t *testing.T) {
	if _, trusted := Trusted(netip.MustParseAddrPort("127.0.0.1:1"), netip.MustParseAddrPort("127.0.0.1:2")); trusted {
		t.Error("it is trusted")
	}
}
