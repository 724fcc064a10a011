package migrate

import (
	"testing"

	"gopherwood/internal/platform/member"
)

func TestNameClientPorts(t *testing.T) {
	lines, _ := member.ParseConfig("server.1=a:2888:3888\nserver.2=b:2888:3888\nserver.3=0.0.0.0:2888:3888\nserver.4=d:2888:3888")
	nameClientPorts(lines, "a:2181, b.example:2182,c:2183,down:2184", func(addr string) (uint64, bool) {
		id := map[string]uint64{"b.example:2182": 2, "c:2183": 3}[addr]
		return id, id != 0
	})
	const want = "server.1=a:2888:3888:participant;a:2181\nserver.2=b:2888:3888:participant;b.example:2182\n" +
		"server.3=c:2888:3888:participant;c:2183\nserver.4=d:2888:3888:participant\n"
	if got := lines.String(); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
