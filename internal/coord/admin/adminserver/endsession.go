package adminserver

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"gopherwood/internal/coord/server"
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

func (o *Operator) endSession(r *http.Request) (any, error) {
	id, err := ParseSessionID(r.URL.Query().Get("id"))
	if err != nil {
		return nil, statusError{err, http.StatusBadRequest}
	}
	dryRun := r.URL.Path == EndSessionDryRunPath
	if dryRun {
		err = server.CanEndSession(o.srv, id)
	} else {
		err = server.EndSession(o.srv, id)
		log := o.cfg.Log.With("session", hex(id), "client", r.RemoteAddr)
		if err != nil {
			log = log.With("error", err)
		}
		log.Info("admin request to end a session")
	}
	switch {
	case errors.Is(err, server.ErrNoSession):
		err = statusError{errors.New("there is no session " + hex(id) + "; it may have ended already"), http.StatusGone}
	case errors.Is(err, server.ErrNotOurState):
		err = statusError{err, http.StatusConflict}
	case err != nil && !dryRun:
		err = fmt.Errorf("%w; the session may still end", err)
	}
	return EndedSession{hex(id), dryRun}, err
}
