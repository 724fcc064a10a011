package adminserver

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"gopherwood/internal/coord/server"
	"gopherwood/replica/admin"
)

const (
	// EndSessionPath is where a POST with the parameter id ends a session.
	EndSessionPath = "/sessions/end"
	// EndSessionDryRunPath is its dry run. It is no parameter, because a server that ignored one would end the session.
	EndSessionDryRunPath = "/sessions/end/dry-run"
)

// EndedSession is the answer.
type EndedSession struct {
	Session string `json:"session"` // hexadecimal
	DryRun  bool   `json:"dry_run,omitempty"`
}

// ParseSessionID reads an ID as the tools print it: hexadecimal after 0x, or decimal, which Java prints with a sign.
func ParseSessionID(text string) (int64, error) {
	digits, base := text, 10
	if rest, ok := strings.CutPrefix(strings.ToLower(text), "0x"); ok {
		digits, base = rest, 16
	}
	if id, err := strconv.ParseUint(digits, base, 64); err == nil && id != 0 {
		return int64(id), nil
	}
	if id, err := strconv.ParseInt(text, 10, 64); err == nil && id != 0 {
		return id, nil
	}
	return 0, fmt.Errorf("%q is not a session ID; write it as stat prints an ephemeralOwner, such as 0x1000a2b3c4d0001", short(text))
}

type sessionEnder struct{ o *Operator }

// ServeHTTP implements http.Handler.
func (e sessionEnder) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get(admin.Header) == "" { // a web page can't add it
		answerJSON(w, http.StatusForbidden, admin.Error{Text: "the header " + admin.Header + " is missing"})
		return
	}
	id, err := ParseSessionID(r.URL.Query().Get("id"))
	if err != nil {
		answerJSON(w, http.StatusBadRequest, admin.Error{Text: err.Error()})
		return
	}
	dryRun := r.URL.Path == EndSessionDryRunPath
	if dryRun {
		err = server.CanEndSession(e.o.srv, id)
	} else {
		err = e.end(id, r.RemoteAddr)
	}
	switch {
	case err == nil:
		answerJSON(w, http.StatusOK, EndedSession{hex(id), dryRun})
	case errors.Is(err, server.ErrNoSession):
		answerJSON(w, http.StatusGone, admin.Error{Text: "there is no session " + hex(id) + "; it may have ended already"})
	case errors.Is(err, server.ErrNotOurState):
		answerJSON(w, http.StatusConflict, admin.Error{Text: err.Error()})
	case dryRun:
		answerJSON(w, http.StatusServiceUnavailable, admin.Error{Text: err.Error()})
	default:
		answerJSON(w, http.StatusServiceUnavailable, admin.Error{Text: err.Error() + "; the session may still end"})
	}
}

func (e sessionEnder) end(id int64, client string) error {
	err := server.EndSession(e.o.srv, id)
	log := e.o.cfg.Log.With("session", hex(id), "client", client)
	if err != nil {
		log = log.With("error", err)
	}
	log.Info("admin request to end a session")
	return err
}
