package leadership

import (
	"testing"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// What is wrong with a request is known before anybody asks who sends it.
func TestCheckReconfig(t *testing.T) {
	config := []byte("server.0=a:2888:3888:participant;a:2181\nserver.1=b:2888:3888:participant;b:2181\nversion=1f")
	for _, tc := range []struct {
		joining, leaving string
		version          int64
		want             zk.Code
	}{
		{"server.2=c:2888:3888;2181", "", -1, zk.OK},
		{"server.2=c:2888:3888;2181", "1", 31, zk.OK},
		{"nonsense", "", -1, zk.ErrBadArguments},
		{"server.2=b:2888:3888;2181", "", -1, zk.ErrBadArguments},
		{"", "one", -1, zk.ErrBadArguments},
		{"", "0", -1, zk.ErrBadArguments}, // one voter would be left
		{"server.2=c:2888:3888;2181", "", 30, zk.ErrBadVersion},
	} {
		req := &wire.ReconfigRequest{JoiningServers: []byte(tc.joining), LeavingServers: []byte(tc.leaving), CurConfigID: tc.version}
		if got := CheckReconfig(req, config, 2); got != tc.want {
			t.Errorf("-add %q -remove %q -v %d: %v, want %v", tc.joining, tc.leaving, tc.version, got, tc.want)
		}
	}
}
