package migratecmd

import (
	"strings"
	"testing"

	"gopherwood/internal/coord/admin/adminserver"
)

func TestStatusNamesEveryOldServer(t *testing.T) {
	var out strings.Builder
	err := writeMigration(&out, &adminserver.Migration{
		State: "leading", Leads: true, MayFollow: true, Servers: "server.1=a:2888:3888\nserver.2=b:2888:3888\nserver.3=c:2888:3888",
		Standby: []adminserver.Standby{{ID: 2, Addr: "b:40000", Follows: true}}, Refused: map[uint64]string{3: "it has diverged"},
	})
	if text := out.String(); err != nil || !strings.Contains(text, "server 1 at a is not connected") || strings.Count(text, "not connected") != 1 {
		t.Errorf("%v:\n%s", err, text)
	}
}
