package doctor

import (
	"strings"
	"testing"

	"gopherwood/replica/admin"
)

func TestTimeAheadIsReportedOnceForOtherServices(t *testing.T) {
	for machine, want := range map[string]int{"*main.queue": 1, "*main.clock": 0} {
		ahead := Member{Status: &admin.Status{Machine: machine, TimeAheadSeconds: 7200}}
		services := []Service{{Machine: "*main.clock", IgnoresLogTime: true}}
		got := Examine(t.Context(), Input{Services: services, Members: []Member{{}, ahead, ahead}, Only: "time ahead"}).Findings
		if len(got) != want || (want > 0 && !strings.Contains(got[0].What, "2h0m0s ahead")) {
			t.Errorf("%s: %+v", machine, got)
		}
	}
}
