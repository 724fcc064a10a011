package main

import (
	"context"
	"errors"
	"expvar"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"time"

	"gopherwood/replica"
	"gopherwood/replica/admin"
)

var accountName = regexp.MustCompile(`^[A-Za-z0-9_-]{1,64}$`)

// service is the HTTP API. Every member serves all of it; none redirects to the leader.
type service struct {
	replica *replica.Replica
	store   *store
}

func (s *service) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /clients", func(w http.ResponseWriter, req *http.Request) {
		s.propose(w, req, &command{Op: "register", Since: 1})
	})
	for name, op := range s.store.release.operations {
		mux.HandleFunc("POST /"+name, func(w http.ResponseWriter, req *http.Request) {
			s.move(w, req, &command{Op: name, Since: op.since})
		})
	}
	mux.HandleFunc("POST /upgrade", s.upgrade)
	mux.HandleFunc("GET /accounts/{name}", s.account)
	mux.HandleFunc("GET /entries/{number}", s.entry)
	mux.HandleFunc("GET /summary", s.summary)
	mux.Handle("GET /debug/vars", expvar.Handler())
	mux.Handle(admin.Prefix, admin.Handler(s.replica, admin.Options{}))
	return mux
}

// move serves a deposit, a transfer or a withdrawal. Malformed requests never reach the log.
func (s *service) move(w http.ResponseWriter, req *http.Request, c *command) {
	err := parseMove(req.URL.Query(), c)
	if err == nil {
		c.Memo, err = io.ReadAll(http.MaxBytesReader(w, req.Body, maxMemoBytes))
	}
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		http.Error(w, fmt.Sprintf("the memo is larger than %d bytes", maxMemoBytes), http.StatusRequestEntityTooLarge)
	} else if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
	} else {
		s.propose(w, req, c)
	}
}

func parseMove(query url.Values, c *command) error {
	var errs []error
	number := func(param string) uint64 {
		n, err := strconv.ParseUint(query.Get(param), 10, 64)
		if err != nil || n == 0 {
			errs = append(errs, fmt.Errorf("%s must be a positive integer", param))
		}
		return n
	}
	name := func(param string) string {
		if !accountName.MatchString(query.Get(param)) {
			errs = append(errs, fmt.Errorf("%s must be 1 to 64 letters, digits, hyphens or underscores", param))
		}
		return query.Get(param)
	}
	c.Client, c.Seq, c.Amount, c.Account = number("client"), number("seq"), number("amount"), name("account")
	if c.Op == "transfer" {
		c.To = name("to")
	}
	return errors.Join(errs...)
}

// upgrade enables the version that all members support. It cannot be undone, so it is guarded like the admin routes.
func (s *service) upgrade(w http.ResponseWriter, req *http.Request) {
	if req.Header.Get(admin.Header) == "" || !admin.FromOwner(req) {
		http.Error(w, "send this from the server's machine, as root or the server's user, with the header "+admin.Header,
			http.StatusForbidden)
		return
	}
	ctx, cancel := context.WithTimeout(req.Context(), 10*time.Second)
	defer cancel()
	version, err := s.replica.SupportedVersion(ctx)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	s.propose(w, req, &command{Op: "upgrade", Since: 1, Version: version})
}

func (s *service) propose(w http.ResponseWriter, req *http.Request, c *command) {
	ctx, cancel := context.WithTimeout(req.Context(), requestTimeout)
	defer cancel()
	result, err := s.replica.Do(ctx, c.encode())
	if err != nil { // the command may have been applied; the client retries with the same sequence number
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	r, status := result.(reply), http.StatusOK
	if r.Refused != "" {
		status = http.StatusConflict
	}
	respond(w, status, r)
}

func (s *service) account(w http.ResponseWriter, req *http.Request) {
	var balance uint64
	if s.read(w, req, func(t *txn) { balance = t.number(accountKey(req.PathValue("name"))) }) {
		respond(w, http.StatusOK, reply{Balance: &balance})
	}
}

func (s *service) entry(w http.ResponseWriter, req *http.Request) {
	n, err := strconv.ParseUint(req.PathValue("number"), 10, 64)
	if err != nil {
		http.Error(w, "the entry number must be an integer", http.StatusBadRequest)
		return
	}
	var entry []byte
	if !s.read(w, req, func(t *txn) { entry = t.get(entryKey(n)) }) {
		return
	}
	if entry == nil {
		http.NotFound(w, req)
		return
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	_, _ = w.Write(entry) // the client may have disconnected
}

func (s *service) summary(w http.ResponseWriter, req *http.Request) {
	summary := struct {
		Entries   uint64 `json:"entries"`
		Version   uint64 `json:"version"`
		Supported uint64 `json:"supported"`
		Digest    string `json:"digest"`
	}{Supported: s.store.release.version}
	if s.read(w, req, func(t *txn) {
		summary.Entries, summary.Version = t.number(keyEntries), enabledVersion(t)
		summary.Digest = fmt.Sprintf("%016x", t.number(keyDigest))
	}) {
		respond(w, http.StatusOK, summary)
	}
}

// read is a linearizable read. If it fails, it writes the error response and returns false.
func (s *service) read(w http.ResponseWriter, req *http.Request, f func(*txn)) bool {
	ctx, cancel := context.WithTimeout(req.Context(), requestTimeout)
	defer cancel()
	err := s.replica.Sync(ctx)
	if err == nil {
		err = s.store.read(f)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
	return err == nil
}

func respond(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(append(marshal(body), '\n')) // the client may have disconnected
}
