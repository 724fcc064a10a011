package admin

import (
	"strings"
	"testing"

	"gopherwood/internal/ark/metadata/state"
	"gopherwood/internal/cluster/doctor"
	"gopherwood/replica/admin"
)

func TestDoctorNamesArksRemedies(t *testing.T) {
	for _, dir := range []string{"", "/srv/ark/master/old"} {
		s := &admin.Status{Machine: state.MachineName}
		s.LeftBehind = []admin.LeftBehind{{Server: 3, Dir: dir, Amount: "3 newer writes", Unexpected: true}}
		in := doctor.Input{Members: []doctor.Member{{Status: s}}, Services: []doctor.Service{DoctorService()}, Only: "lineage"}
		r := doctor.Examine(t.Context(), in)
		if r.Healthy || len(r.Findings) != 1 || !strings.Contains(r.Findings[0].Do, "gopherwood ark recover") {
			t.Errorf("directory %q: %+v", dir, r.Findings)
		}
	}
}
