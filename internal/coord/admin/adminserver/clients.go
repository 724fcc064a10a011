package adminserver

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/adminhttp"
)

// The routes with which an operator finds and stops clients.
const (
	SessionsPath = "/sessions"      // GET lists this server's; the parameter who selects some
	ShedPath     = "/sessions/shed" // POST closes count connections
	BlocksPath   = "/blocks"        // GET lists them; POST blocks who, and DELETE admits it again
	LogLevelPath = "/log-level"     // POST sets level, if that is given
)

// Session is one whose client is connected.
type Session struct {
	ID          string   `json:"session"` // hexadecimal
	Server      uint64   `json:"server"`
	Client      string   `json:"client"`
	Users       []string `json:"users"`        // null if the caller may not see them
	OldPassword bool     `json:"old_password"` // its SASL user has another one now
	Requests    int64    `json:"requests"`     // of this connection
	Watches     int      `json:"watches"`
}

// Shedding is the answer of ShedPath.
type Shedding struct {
	Movable int `json:"movable"` // connections, before any was closed
	Closed  int `json:"closed"`
}

// LogLevel is the answer of LogLevelPath.
type LogLevel struct {
	Server uint64 `json:"server"`
	Level  string `json:"level"`
}

// statusError is an error with its HTTP status.
type statusError struct {
	error
	status int
}

// operation makes a route of a function. An error without a status means that the server cannot do it now.
func operation(answer func(*http.Request) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet && !hasAdminHeader(w, r) {
			return
		}
		v, err := answer(r)
		if err == nil {
			adminhttp.WriteJSON(w, http.StatusOK, v)
			return
		}
		refusal, _ := errors.AsType[statusError](err)
		sendError(w, cmp.Or(refusal.status, http.StatusServiceUnavailable), err.Error())
	}
}

// clientRoutes are the handlers of those routes.
type clientRoutes struct{ *Operator }

// listSessions shows users only to a caller who could export the tree, and so could read its ACLs.
func (o clientRoutes) listSessions(r *http.Request) (any, error) {
	who, err := admission.ParseSelector(r.URL.Query().Get("who"))
	showsUsers := o.Gate.Paths(r).All
	switch {
	case err != nil && r.URL.Query().Has("who"):
		return nil, statusError{err, http.StatusBadRequest}
	case !showsUsers && who != "" && !strings.HasPrefix(string(who), "ip:"):
		return nil, statusError{errors.New("only an operator may see users; add --auth"), http.StatusForbidden}
	}
	all := []Session{}
	for _, c := range o.srv.Connections() {
		if c.Session == 0 || who != "" && !who.Matches(c.IDs) {
			continue
		}
		s := Session{ID: hex(c.Session), Server: o.limits.ID, Client: c.Client, Requests: c.Received, Watches: c.Watches}
		if showsUsers {
			s.Users, s.OldPassword = append([]string{}, server.Users(c.IDs)...), c.OldPassword
		}
		all = append(all, s)
	}
	slices.SortFunc(all, func(a, b Session) int { return strings.Compare(a.ID, b.ID) })
	return all, nil
}

func (o clientRoutes) serveBlocks(r *http.Request) (any, error) {
	if r.Method == http.MethodPost || r.Method == http.MethodDelete {
		who, err := admission.ParseSelector(r.URL.Query().Get("who"))
		if err == nil && strings.HasPrefix(string(who), "digest:") && strings.Count(string(who), ":") > 1 {
			err = errors.New("a block names a user without a password's hash; to revoke one password, use acl replace")
		}
		if err != nil {
			return nil, statusError{err, http.StatusBadRequest}
		}
		if err := server.SetBlocked(o.srv, who, r.Method == http.MethodPost); err != nil {
			return nil, err
		}
		o.cfg.Log.Warn("admin request to change a block", "who", who, "blocked", r.Method == http.MethodPost)
	} else if err := server.ReadBarrier(o.srv, snapshotBarrierTimeout); err != nil {
		return nil, err
	}
	return append([]admission.Selector{}, o.srv.Blocks.List()...), nil
}

func (o clientRoutes) serveShed(r *http.Request) (any, error) {
	count, err := strconv.Atoi(r.URL.Query().Get("count"))
	if err != nil || count < 0 {
		return nil, statusError{errors.New("count must be a number of connections"), http.StatusBadRequest}
	}
	if ready, why := o.Ready(); !ready {
		return nil, errors.New("the server is not ready: " + why)
	}
	movable, closed := server.Shed(o.srv, func(int) int { return count })
	return Shedding{movable, closed}, nil
}

// shedConnections is ZooKeeper's command of that name.
func shedConnections(o *Operator, c *call) {
	var body struct{ Percentage json.Number }
	err := json.NewDecoder(io.LimitReader(c.request.Body, maxShedBodyBytes)).Decode(&body)
	percentage, _ := body.Percentage.Float64() // it is a number, or missing
	switch {
	case err != nil:
		c.fail(http.StatusBadRequest, "Invalid JSON or failed to read request body: "+short(err.Error()))
	case body.Percentage == "":
		c.fail(http.StatusBadRequest, "Missing required field: percentage")
	case percentage < 0 || percentage > 100:
		c.fail(http.StatusBadRequest, "Percentage must be between 0 and 100")
	default:
		_, closed := server.Shed(o.srv, func(movable int) int { return (movable*int(percentage) + 50) / 100 })
		c.put("connections_shed", closed)
		c.put("percentage_requested", int(percentage))
	}
}

func (o clientRoutes) serveLogLevel(r *http.Request) (any, error) {
	if text := r.URL.Query().Get("level"); text != "" {
		var level slog.Level
		if err := level.UnmarshalText([]byte(text)); err != nil {
			return nil, statusError{errors.New("the level must be debug, info, warn or error"), http.StatusBadRequest}
		}
		o.cfg.Log.Warn("admin request to change the log level", "to", level, "client", r.RemoteAddr)
		o.cfg.LogLevel.Set(level)
	}
	return LogLevel{o.limits.ID, strings.ToLower(o.cfg.LogLevel.Level().String())}, nil
}
