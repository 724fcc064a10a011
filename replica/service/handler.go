package service

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"gopherwood/replica/admin"
)

// Prefix is the path of the operations.
const Prefix = "/service/"

// The HTTP API (docs/reference/service-api.md).
const (
	typeJSON = "application/json"
	typeCBOR = "application/cbor"

	headerName     = "Service-Name"
	headerSession  = "Service-Session"
	headerSequence = "Service-Sequence"
	headerAfter    = "Service-After"
	headerPosition = "Service-Position"
	headerCursor   = "Service-Cursor"
	headerMembers  = "Service-Members"
)

// statuses has the status of each error that is not the state machine's answer. That has http.StatusConflict.
var statuses = map[Error]int{
	ErrInvalid: http.StatusBadRequest, ErrDenied: http.StatusUnauthorized, errNoSession: http.StatusGone,
	errOtherService: http.StatusMisdirectedRequest, ErrUnavailable: http.StatusServiceUnavailable,
	ErrOutcomeUnknown: http.StatusGatewayTimeout,
}

// Tokens returns an Options.Authenticate that admits the callers with these bearer tokens, by their names; see
// ClientConfig.Token. An empty token admits nobody. Use TLS unless the network is trusted.
func Tokens(byCaller map[string]string) func(*http.Request) (string, error) {
	callers := make(map[[sha256.Size]byte]string) // hashed, so that the time of a lookup says nothing about a token
	for caller, token := range byCaller {
		if token = strings.TrimSpace(token); token != "" {
			sum := sha256.Sum256([]byte(token))
			if other, taken := callers[sum]; taken {
				panic(fmt.Sprintf("service: %q and %q have the same token", other, caller))
			}
			callers[sum] = caller
		}
	}
	return func(req *http.Request) (string, error) {
		scheme, token, _ := strings.Cut(req.Header.Get("Authorization"), " ")
		caller, known := callers[sha256.Sum256([]byte(token))]
		if !known || !strings.EqualFold(scheme, "Bearer") {
			return "", errors.New("the bearer token is missing or unknown")
		}
		return caller, nil
	}
}

// Handler serves Prefix and admin.Prefix, for a server of your own instead of Options.Listen.
func (s *Service) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST "+Prefix+"{operation}", s.serveHTTP)
	mux.Handle(admin.Prefix, admin.Handler(s.r, s.options.Admin))
	return mux
}

func (s *Service) serveHTTP(w http.ResponseWriter, req *http.Request) {
	control := http.NewResponseController(w)
	_ = control.SetReadDeadline(time.Now().Add(requestTimeout)) // a wrapped writer may not support them
	_ = control.SetWriteDeadline(time.Now().Add(3 * requestTimeout))
	contentType, _, _ := mime.ParseMediaType(req.Header.Get("Content-Type"))
	answer, err := s.answer(w, req, contentType)
	if err != nil {
		f := failureOf(err)
		writeFailure(w, cmp.Or(statuses[f.Code], http.StatusInternalServerError), f)
		return
	}
	w.Header().Set(headerPosition, answer.position.String())
	w.Header().Set(headerCursor, answer.cursor.String())
	if answer.Failure != nil {
		writeFailure(w, http.StatusConflict, answer.Failure)
		return
	}
	w.Header().Set("Content-Type", contentType)
	_, _ = w.Write(answer.Result) // the client may have gone
}

func writeFailure(w http.ResponseWriter, status int, f *failure) {
	w.Header().Set("Content-Type", typeJSON)
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(f) // the client may have gone
}

// answer serves a request, and returns its result in the request's content type.
func (s *Service) answer(w http.ResponseWriter, req *http.Request, contentType string) (reply, error) {
	r, err := s.admit(req)
	if err != nil {
		return reply{}, err
	}
	w.Header().Set(headerName, url.QueryEscape(s.r.Name()))
	w.Header().Set(headerMembers, *s.m.addresses.Load())
	if contentType != typeJSON && contentType != typeCBOR { // which also keeps the forms of other sites out
		return reply{}, invalid("the Content-Type must be %s or %s", typeJSON, typeCBOR)
	}
	size := requestBytes + int64(min(uint64(req.ContentLength), MaxArgumentBytes)) // -1 counts as the most
	defer s.pending.Add(-size)
	if s.pending.Add(size) > maxPendingBytes {
		return reply{}, fmt.Errorf("%w: this member has too many requests", ErrUnavailable)
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, req.Body, MaxArgumentBytes))
	if _, large := errors.AsType[*http.MaxBytesError](err); large {
		return reply{}, errTooLarge
	} else if err != nil {
		return reply{}, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	if r.argument, err = r.op.canonical(body, contentType == typeJSON); err != nil {
		return reply{}, err
	}
	ctx, cancel := context.WithTimeout(req.Context(), requestTimeout)
	defer cancel()
	answer, err := r.op.serve(s, ctx, r)
	if err == nil && answer.Failure == nil && contentType == typeJSON {
		if answer.Result, err = r.op.resultJSON(answer.Result); err != nil {
			err = fmt.Errorf("%q has succeeded, but its result has no JSON form: %w", r.op.name, err)
		}
	}
	return answer, err
}

// admit authenticates a request, and reads its path and headers.
func (s *Service) admit(req *http.Request) (r request, err error) {
	h, name := req.Header, req.PathValue("operation")
	if want := h.Get(headerName); want != "" && want != url.QueryEscape(s.r.Name()) {
		return r, errOtherService
	}
	if s.options.Authenticate != nil {
		r.caller, err = s.options.Authenticate(req)
	} else if !admin.FromOwner(req) {
		err = errors.New("without Options.Authenticate, only root and the service's user are admitted, on its machine")
	}
	if err != nil {
		return r, fmt.Errorf("%w: %w", ErrDenied, err)
	}
	if r.op = s.m.operations[name]; r.op == nil || r.op.private {
		return r, invalid("the service has no operation %q", name)
	}
	r.own = h.Get(headerAfter) != ""
	err = errors.Join(r.after.UnmarshalText([]byte(h.Get(headerAfter))), r.session.UnmarshalText([]byte(h.Get(headerSession))))
	if err != nil {
		return r, invalid("%v", err)
	}
	r.sequence, err = strconv.ParseUint(cmp.Or(h.Get(headerSequence), "0"), 10, 64)
	if err != nil || (r.sequence == 0) != (r.session == ID{}) {
		return r, invalid("%s and %s belong together, and the latter counts from 1", headerSession, headerSequence)
	}
	return r, nil
}
