package doctor

import (
	"strings"
	"testing"

	"gopherwood/replica/admin"
)

func TestTimeAheadIsReportedOnceForOtherServices(t *testing.T) {
	for machine, want := range map[string]int{"*main.queue": 1, "*masters.State": 1, "*server.Server": 0} {
		ahead := Member{Status: &admin.Status{Machine: machine, TimeAheadSeconds: 7200}}
		got := Examine(t.Context(), Input{Members: []Member{{}, ahead, ahead}, Only: "time ahead"}).Findings
		if len(got) != want || (want > 0 && !strings.Contains(got[0].What, "2h0m0s ahead")) {
			t.Errorf("%s: %+v", machine, got)
		}
	}
}
