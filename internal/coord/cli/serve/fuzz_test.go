package serve

import (
	"net"
	"testing"
)

// FuzzPeers: --peers that is taken gives members with numbers and addresses in their ranges, each once.
func FuzzPeers(f *testing.F) {
	for _, s := range []string{"1=a:2888,2=b:2888:observer;2181", "1=[::1]:1;[::]:2", "1=a,1=b", "1=a:1,2=a:1", "65535=a", "0=a:1,300=b:1", "1=a;", "=,", "1=:1", "1=a:1;b"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		members, err := parsePeers(s)
		if err != nil {
			return
		}
		next := uint64(0)
		for _, m := range members {
			host, port, err := net.SplitHostPort(m.PeerAddr())
			if m.ID < next || m.ID > 65534 || err != nil || host == "" || !isPort(port) {
				t.Fatalf("%q is read as %+v", s, members)
			}
			next = m.ID + 1
			if _, port, err := net.SplitHostPort(m.ClientListen()); m.ClientListen() != "" && (err != nil || !isPort(port)) {
				t.Fatalf("%q is read as %+v", s, members)
			}
		}
	})
}
