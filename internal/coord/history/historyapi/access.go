package historyapi

import (
	"net/http"

	"gopherwood/internal/coord/admin/access"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/history/historywire"
	"gopherwood/zk"
)

// admit returns the sender of a request, if it may take the action.
func (a *API) admit(r *http.Request, action access.Action) (*access.Caller, error) {
	caller, err := a.cfg.Operator.Gate.Check(r, action)
	switch {
	case err == nil:
		return caller, nil
	case adminserver.NeedsLogin(err):
		return nil, historywire.Errorf(historywire.CodeUnauthenticated, "%v", err)
	}
	return nil, historywire.Errorf(historywire.CodeForbidden, "%v", err)
}

// reader returns the identities with which a request reads and changes znodes.
func (a *API) reader(r *http.Request) ([]zk.ID, error) {
	caller, err := a.admit(r, access.Read)
	if err != nil {
		return nil, err
	}
	return access.Identities(caller, a.cfg.Operator.Gate.Policy()), nil
}

// mayDiscover is for routes that show nothing of the tree. The server's owner needs them for exports.
func (a *API) mayDiscover(r *http.Request) error {
	_, err := a.admit(r, access.Discover)
	return err
}
