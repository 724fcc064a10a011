package member

import (
	"net"
	"testing"
)

// FuzzLine: a server.N line that is taken names a server that can be reached: a number, a host, ports in their range.
func FuzzLine(f *testing.F) {
	for _, v := range []string{"a:2888:3888;2181", "[::1]:2888:3888:observer;[::]:2181", "10.0.0.1:2888", "a:1:2:participant;b:3", "a", "a:0", "a:1|b:2", ":1:2", "a:1;;2"} {
		f.Add("1", v)
	}
	f.Add("65535", "a:1")
	f.Add("0", "a:1")
	f.Fuzz(func(t *testing.T, number, value string) {
		l, err := ParseLine(number, value)
		if err != nil {
			return
		}
		if l.ID > MaxNumber || l.Host == "" || !inRange(l.PeerPort) || l.ElectPort != 0 && !inRange(l.ElectPort) || l.ClientPort != 0 && !inRange(l.ClientPort) {
			t.Fatalf("server.%s=%s is read as %+v", number, value, l)
		}
		for _, addr := range []string{l.PeerAddr(), l.ClientAddr()} {
			if _, _, err := net.SplitHostPort(addr); addr != "" && err != nil {
				t.Fatalf("server.%s=%s is at %q: %v", number, value, addr, err)
			}
		}
	})
}

func inRange(port int) bool { return port > 0 && port < 1<<16 }
