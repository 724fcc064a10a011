package member

import "testing"

func TestContacts(t *testing.T) {
	own, _ := ParseConfig("server.1=a:2888:3888\nserver.2=b:2888:3888;2182\nserver.3=c:2888:3888")
	known, _ := ParseConfig("server.1=a:2888:3888;[fd00::1]:2181\nserver.2=b:2888:3888;other:9")
	text := own.WithContacts(7, known)
	if got, version := ParseConfig(text); got.String() != own.String() || version != 7 {
		t.Errorf("the lines have changed:\n%s", text)
	}
	for id, want := range map[uint64]string{1: "[fd00::1]:2181", 2: "b:2182", 3: ""} {
		if got := ParseContacts(text)[id].ClientAddr(); got != want {
			t.Errorf("server %d is at %q, want %q", id, got, want)
		}
	}
}
