package member

import "testing"

func TestAddresses(t *testing.T) {
	for _, tc := range []struct {
		l            Line
		peer, client string
		elect        int
	}{
		{Line{Host: "h", PeerPort: 1}, "h:1", "", 1001},
		{Line{Host: "h", PeerPort: 1, ClientPort: 2}, "h:1", "h:2", 1001},
		{Line{Host: "h", PeerPort: 1, ClientHost: "0.0.0.0", ClientPort: 2}, "h:1", "h:2", 1001},
		{Line{Host: "h", PeerPort: 1, ClientHost: "::", ClientPort: 2}, "h:1", "h:2", 1001},
		{Line{Host: "::1", PeerPort: 1, ClientHost: "c", ClientPort: 2}, "[::1]:1", "c:2", 1001},
		{Line{Host: "h", PeerPort: 2888, ElectPort: 4000}, "h:2888", "", 4000},
		{Line{Host: "::1", PeerPort: 65000}, "[::1]:65000", "", 64000},
	} {
		if tc.l.PeerAddr() != tc.peer || tc.l.ClientAddr() != tc.client || tc.l.ElectionPort() != tc.elect {
			t.Errorf("%+v: %s %s %d", tc.l, tc.l.PeerAddr(), tc.l.ClientAddr(), tc.l.ElectionPort())
		}
	}
}

// TestConfig: what is written to /zookeeper/config is read back, with its version.
func TestConfig(t *testing.T) {
	text := "server.1=a:2888:3888:participant;0.0.0.0:2181\nserver.12=[::1]:2888:4000:observer\nversion=1f"
	lines, version := ParseConfig(text)
	if got := lines.Config(version); got != text || version != 31 {
		t.Errorf("%d\n%s", version, got)
	}
	if lines, version := ParseConfig("nonsense\nserver.x=a\nversion=zz"); len(lines) != 0 || version != 0 {
		t.Errorf("%v %d", lines, version)
	}
}

// TestReconfigLists: what a reconfig request asks for.
func TestReconfigLists(t *testing.T) {
	for _, tc := range []struct {
		remove, add string
		want, err   string
	}{
		{"2, 9,", "", "server.1=a:2888:3888:participant;0.0.0.0:2181\n", ""},
		{"", "server.2=b:2888:3888:observer;c:2181,version=3", "server.1=a:2888:3888:participant;0.0.0.0:2181\nserver.2=b:2888:3888:observer;c:2181\n", ""},
		{"two", "", "", `"two" is not a valid server ID`},
		{"", "b:2888:3888;2181", "", `"b:2888:3888;2181" is not server.N=host:2888:3888;2181`},
		{"", "server.3=b:2888", "", "server.3=b:2888 needs three ports, as in server.N=host:2888:3888;2181"},
		{"", "server.3=a:2888:3888;2181", "", "server.3=a:2888:3888;2181 has the address of server 1"},
		{"", "server.3=a;2181", "", "server.3=a;2181 has no host and port"},
	} {
		lines, _ := ParseConfig("server.1=a:2888:3888;0.0.0.0:2181\nserver.2=b:2888:3888;0.0.0.0:2181")
		err := lines.Remove(tc.remove)
		if err == nil {
			err = lines.Add(tc.add)
		}
		if err != nil && err.Error() != tc.err || err == nil && (tc.err != "" || lines.String() != tc.want) {
			t.Errorf("-remove %q -add %q: %v\n%s", tc.remove, tc.add, err, lines)
		}
	}
}

// Java's split drops empty fields at the end.
func TestTrailingColon(t *testing.T) {
	for _, value := range []string{"h:2888:3888:", "h:2888:3888:participant:", "h:2888:3888:;2181"} {
		if l, err := ParseLine("1", value); err != nil || l.PeerAddr() != "h:2888" || l.ElectPort != 3888 {
			t.Errorf("%s: %+v, %v", value, l, err)
		}
	}
}
