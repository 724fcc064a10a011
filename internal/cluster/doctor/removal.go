package doctor

import (
	"fmt"
	"net/http"

	numbers "gopherwood/internal/platform/member"
	"gopherwood/replica/admin"
)

// Removal is what an ensemble would be without one member.
type Removal struct {
	Server  uint64   `json:"server"`
	Kind    string   `json:"kind"`    // of that member
	Voters  []uint64 `json:"voters"`  // that remain
	Running int      `json:"running"` // how many of them the leader hears from
	Quorum  int      `json:"quorum"`
}

// PredictRemoval returns what the member with this status would make of a request to remove a server. Its error is the
// *admin.Error that the member would refuse it with.
func PredictRemoval(s *admin.Status, server uint16) (*Removal, error) {
	refuse := func(status int, format string, args ...any) (*Removal, error) {
		return nil, &admin.Error{Status: status, Leader: s.Leader, Text: fmt.Sprintf(format, args...)}
	}
	r := &Removal{Server: numbers.Number(server)}
	var absent []uint64
	for _, m := range s.Members {
		switch {
		case m.Server == server:
			if r.Kind != "voter" && m.Kind != "guest" {
				r.Kind = m.Kind
			}
		case m.Kind != "voter":
		case m.Active:
			r.Voters, r.Running = append(r.Voters, numbers.Number(m.Server)), r.Running+1
		default:
			r.Voters, absent = append(r.Voters, numbers.Number(m.Server)), append(absent, numbers.Number(m.Server))
		}
	}
	switch r.Quorum = len(r.Voters)/2 + 1; {
	case !s.Leads:
		return refuse(http.StatusMisdirectedRequest, "the ensemble has no leader")
	case r.Kind == "":
		return refuse(http.StatusBadRequest, "server %d is not a member; nothing was changed", r.Server)
	case len(r.Voters) == 0:
		return refuse(http.StatusConflict, "an ensemble needs at least one voter")
	case r.Running < r.Quorum:
		return refuse(http.StatusConflict, "servers %d are not connected, so the remaining voters would have no quorum; "+
			"start them and let them catch up first", absent)
	}
	return r, nil
}
