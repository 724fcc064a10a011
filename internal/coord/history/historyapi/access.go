package historyapi

import (
	"context"
	"net/http"
	"time"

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

// slots is a semaphore whose waiters are served in order.
type slots chan struct{}

func (s slots) tryTake() bool {
	select {
	case s <- struct{}{}:
		return true
	default:
		return false
	}
}

// take queues for a slot, and gives up after queueTimeout or when ctx ends.
func (s slots) take(ctx context.Context) bool {
	if s.tryTake() {
		return true
	}
	select {
	case s <- struct{}{}:
		return true
	case <-time.After(queueTimeout):
	case <-ctx.Done():
	}
	return false
}

func (s slots) release() { <-s }

func busy(s slots, what string) error {
	return historywire.Errorf(historywire.CodeBusy, "%d %s are already in progress; try again later, or use another server", cap(s), what)
}
