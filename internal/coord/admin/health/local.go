package health

import (
	"context"
	"net/http"

	"gopherwood/history/change"
	"gopherwood/internal/cluster/doctor"
	"gopherwood/internal/coord/admin/access"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/history/historyapi"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/replica/admin"
)

// Local is the doctor.Source of a server in this process.
type Local struct {
	Operator *adminserver.Operator
	History  *historyapi.API // nil: there is no history
}

// Fetch implements doctor.Source.
func (l Local) Fetch(_ context.Context, path string, answer any) (err error) {
	switch a := answer.(type) {
	case *doctor.Readiness:
		a.Ready, a.Reason = l.Operator.Ready()
	case *adminserver.Settings:
		*a = adminserver.SettingsOf(l.Operator)
	case *adminserver.Migration:
		*a = *l.Operator.Migration()
	case *adminserver.Resources:
		*a = adminserver.ResourcesOf(l.Operator)
	case *adminserver.LogTime:
		*a = adminserver.LogTimeOf(l.Operator)
	case *[]tree.Sequence:
		*a = adminserver.SequencesOf(l.Operator, access.Paths{All: true})
	case *[]tree.Width:
		*a = adminserver.WideListingsOf(l.Operator, access.Paths{All: true})
	case *change.Status:
		if l.History != nil {
			*a, err = l.History.Status()
		}
	default:
		err = &admin.Error{Status: http.StatusNotFound, Text: path + " is not served"}
	}
	return err
}
