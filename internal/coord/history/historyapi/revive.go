package historyapi

import (
	"errors"
	"mime"
	"net/http"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/history/historyserver"
	"gopherwood/internal/coord/history/historywire"
)

// revive applies one batch of an undo, with the permissions of the request's identities.
func (a *API) revive(w http.ResponseWriter, r *http.Request) (any, error) {
	if err := historywire.CheckReviveQuery(r.URL.RawQuery); err != nil {
		return nil, err
	}
	ids, err := a.reader(r)
	if err != nil {
		return nil, err
	}
	if !a.revives.take(r.Context()) {
		return nil, busy(a.revives, "batches")
	}
	defer a.revives.release()
	batch, err := readBatch(w, r)
	if err != nil {
		return nil, err
	}
	if _, err := a.ensemble(true); err != nil { // without a quorum, the outcome would be unknown
		return nil, err
	}
	result, err := a.history.Revive(r.Context(), ids, batch)
	if err != nil {
		return nil, reviveError(err)
	}
	return result, nil
}

func readBatch(w http.ResponseWriter, r *http.Request) ([]change.Revival, error) {
	c := http.NewResponseController(w)
	_ = c.SetReadDeadline(time.Now().Add(uploadTimeout))                 // without deadlines, the server's own timeout applies
	mediaType, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")) // "" if it is malformed
	batch, err := historywire.ReadRevivals(r.Body, mediaType)
	if err == nil {
		_ = c.SetReadDeadline(time.Time{}) // it would cancel the request's context
	}
	return batch, err
}

func reviveError(err error) error {
	code := historywire.CodeOutcomeUnknown
	switch {
	case errors.Is(err, historyserver.ErrMigrating):
		code = historywire.CodeMigrating
	case errors.Is(err, historyserver.ErrInvalidRevival), errors.Is(err, admission.ErrMemoryFull):
		code = historywire.CodeBadRequest
	}
	return historywire.Errorf(code, "%v", err)
}
