package historyapi

import (
	"net/http"

	"gopherwood/internal/historywire"
	"gopherwood/internal/ops/adminserver"
	"gopherwood/replica/admin"
	"gopherwood/zk"
)

// admit returns the identities of a request, if a client with the same credentials could have a session.
func (a *API) admit(r *http.Request) ([]zk.ID, error) {
	proved, err := a.cfg.Operator.Authenticate(r)
	if err != nil {
		return nil, historywire.Errorf(historywire.CodeUnauthenticated, "%v", err)
	}
	ids, admitted := adminserver.Admit(a.cfg.Server, proved, a.cfg.Certified)
	if !admitted {
		return nil, historywire.Errorf(historywire.CodeUnauthenticated, "authentication is required, as on the client port: "+
			`present a client certificate, or send the header "Authorization: SCHEME USER:PASSWORD" with a scheme that the server requires`)
	}
	return ids, nil
}

// admitOrOwner is for routes that show nothing of the tree. The server's owner needs them for exports.
func (a *API) admitOrOwner(r *http.Request) error {
	_, err := a.admit(r)
	if err != nil && r.Header.Get("Authorization") == "" && admin.FromOwner(r) {
		return nil
	}
	return err
}
