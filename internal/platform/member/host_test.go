package member

import "testing"

func TestHost(t *testing.T) {
	for in, want := range map[string]string{
		"": "", "zoo1": "zoo1", "zoo1.example.com": "zoo1.example.com", "zoo1.": "zoo1.", "1.2.3.4.in-addr.arpa": "1.2.3.4.in-addr.arpa",
		"10.0.0.1": "10.0.0.1", "127.1": "127.0.0.1", "10.1.258": "10.1.1.2", "2130706433": "127.0.0.1", "010.000.000.001": "10.0.0.1", "0": "0.0.0.0",
		"256.1": "256.1", "1.2.3.256": "1.2.3.256", "1..2": "1..2", "+1.2.3.4": "+1.2.3.4", "4294967296": "4294967296",
		"::1": "::1", "[::1]": "::1", "[fe80::1%eth0]": "fe80::1%eth0", "fe80::1%2": "fe80::1%2", "[zoo1]": "zoo1",
	} {
		if got := Host(in); got != want {
			t.Errorf("Host(%q) = %q, want %q", in, got, want)
		}
	}
}

// TestLineHosts: a server's line takes hosts in all forms that Java takes.
func TestLineHosts(t *testing.T) {
	for value, want := range map[string]string{
		"[::1]:2888:3888;2181":                         "[::1]:2888 [::1]:2181",
		"[fe80::1%eth0]:2888:3888;[fe80::1%eth0]:2181": "[fe80::1%eth0]:2888 [fe80::1%eth0]:2181",
		"[zoo1]:2888:3888":                             "zoo1:2888 ",
		"10.1:2888:3888;127.1:2181":                    "10.0.0.1:2888 127.0.0.1:2181",
		"zoo1:2888:3888:observer;":                     "zoo1:2888 ",
	} {
		l, err := ParseLine("1", value)
		if got := l.PeerAddr() + " " + l.ClientAddr(); err != nil || got != want {
			t.Errorf("%s: %s, %v; want %s", value, got, err, want)
		}
	}
}
