package daemon

import (
	"testing"

	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/member"
)

func TestFilesGetNoAddressOfTheOriginal(t *testing.T) {
	lines, _ := member.ParseConfig("server.2=recorded:2888:3888:participant\n")
	if !isUnsettled(lines, nil, &replica.Status{}) {
		t.Error("the files are written while the replica stops")
	}
	for name, c := range map[string]struct {
		addr                            string
		connected, moving, inFile, want bool
	}{
		"it runs there":            {addr: "recorded:2888", connected: true},
		"it is down, and listed":   {addr: "recorded:2888", inFile: true},
		"it has not been reached":  {addr: "recorded:2888", want: true},
		"it runs elsewhere":        {addr: "staging:2888", connected: true, want: true},
		"another list has an edit": {addr: "recorded:2888", connected: true, moving: true, want: true},
	} {
		m := replica.MemberStatus{Member: replica.Member{ServerID: 2, RaftID: 2, PeerAddr: c.addr}}
		m.Connected = c.connected
		s := &replica.Status{Lists: []replica.ListStatus{{Moving: c.moving}}}
		s.Members = []replica.MemberStatus{m}
		var inFile []member.Line
		if c.inFile {
			inFile = append(inFile, lines[2])
		}
		if got := isUnsettled(lines, inFile, s); got != c.want {
			t.Errorf("%s: unsettled is %t", name, got)
		}
	}
}
