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
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"gopherwood/replica/admin"
)

// Prefix is the path of the operations.
const Prefix = "/service/"

// The HTTP API (docs/replica/service-api.md).
const (
	typeJSON = "application/json"
	typeCBOR = "application/cbor"

	headerName       = "Service-Name"
	headerDeployment = "Service-Deployment"
	headerSession    = "Service-Session"
	headerSequence   = "Service-Sequence"
	headerAfter      = "Service-After"
	headerPosition   = "Service-Position"
	headerCursor     = "Service-Cursor"
	headerMembers    = "Service-Members"
)

// statuses has the status of each error that is not the state machine's answer. That has http.StatusConflict.
var statuses = map[Error]int{
	ErrInvalid: http.StatusBadRequest, ErrDenied: http.StatusUnauthorized, errNoSession: http.StatusGone,
	ErrUnavailable: http.StatusServiceUnavailable, ErrOutcomeUnknown: http.StatusGatewayTimeout,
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

// ownerKey names an *atomic.Bool in the context of a connection, which says that admin.FromOwner has admitted it.
type ownerKey struct{}

func rememberOwner(ctx context.Context, _ net.Conn) context.Context {
	return context.WithValue(ctx, ownerKey{}, new(atomic.Bool))
}

// admitOwner is the default of Options.Authenticate. Finding a connection's owner reads the table of all sockets, so it
// is done once.
func admitOwner(req *http.Request) (string, error) {
	known, _ := req.Context().Value(ownerKey{}).(*atomic.Bool)
	known = cmp.Or(known, new(atomic.Bool)) // on another server
	if !admin.FromHere(req) || !known.Load() && !admin.FromOwner(req) {
		return "", errors.New(
			"without Options.Authenticate, only root and the service's user are admitted, on its machine")
	}
	known.Store(true)
	return "", nil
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
	status := http.StatusOK
	if err != nil {
		answer.Failure = failureOf(err)
		status = cmp.Or(statuses[answer.Failure.Code], http.StatusInternalServerError)
	} else if answer.Failure != nil {
		status = http.StatusConflict
	}
	if answer.Failure != nil {
		contentType, answer.Result = typeJSON, must(json.Marshal(answer.Failure))
	}
	w.Header().Set("Content-Type", contentType)
	w.WriteHeader(status)
	_, _ = w.Write(answer.Result) // the client may have gone
}

// answer serves a request, sets the headers of its response, and returns its result in the request's content type.
func (s *Service) answer(w http.ResponseWriter, req *http.Request, contentType string) (reply, error) {
	r, err := s.admit(req)
	if err != nil {
		return reply{}, err
	}
	r.isJSON = contentType == typeJSON
	if !r.isJSON && contentType != typeCBOR { // which keeps web forms out
		return reply{}, invalid("the Content-Type must be %s or %s", typeJSON, typeCBOR)
	}
	size := requestBytes + int64(min(uint64(req.ContentLength), MaxArgumentBytes)) // -1 counts as the most
	defer s.pending.Add(-size)
	if s.pending.Add(size) > maxPendingBytes {
		return reply{}, fmt.Errorf("%w: this member has too many requests", ErrUnavailable)
	}
	r.argument, err = io.ReadAll(http.MaxBytesReader(w, req.Body, MaxArgumentBytes))
	if _, large := errors.AsType[*http.MaxBytesError](err); large {
		return reply{}, errTooLarge
	} else if err != nil {
		return reply{}, unavailable(err)
	}
	ctx, cancel := context.WithTimeout(req.Context(), requestTimeout)
	defer cancel()
	answer, err := s.call(ctx, r)
	if err != nil {
		return reply{}, err
	}
	if answer.Failure == nil && r.isJSON {
		if answer.Result, err = r.op.resultJSON(answer.Result); err != nil {
			return reply{}, fmt.Errorf("%q has succeeded, but its result has no JSON form: %w", r.op.name, err)
		}
	}
	position, members := s.m.whereabouts()
	w.Header().Set(headerName, url.QueryEscape(s.r.Name()))
	w.Header().Set(headerDeployment, s.m.deployment())
	w.Header().Set(headerMembers, members)
	w.Header().Set(headerPosition, position.String())
	if answer.cursor != "" {
		w.Header().Set(headerCursor, string(answer.cursor))
	}
	return answer, nil
}

// admit authenticates a request, and reads its path and headers.
func (s *Service) admit(req *http.Request) (r request, err error) {
	h, name := req.Header, req.PathValue("operation")
	if want := h.Get(headerName); want != "" && want != url.QueryEscape(s.r.Name()) {
		return r, fmt.Errorf("%w: this is another service", ErrUnavailable)
	}
	if r.caller, err = s.options.Authenticate(req); err != nil {
		return r, fmt.Errorf("%w: %w", ErrDenied, err)
	}
	if want := h.Get(headerDeployment); want != "" && want != s.m.deployment() {
		return r, fmt.Errorf("%w: this member belongs to another deployment, or has yet to catch up", ErrUnavailable)
	}
	if r.op = s.m.operations[name]; r.op == nil || r.op.private {
		return r, invalid("the service has no operation %q", name)
	}
	r.own = h.Get(headerAfter) != ""
	if r.after, err = parseID(h.Get(headerAfter)); err != nil || !r.op.once {
		return r, err
	}
	if r.session, err = parseID(h.Get(headerSession)); err != nil {
		return r, err
	}
	r.sequence, err = strconv.ParseUint(cmp.Or(h.Get(headerSequence), "0"), 10, 64)
	if err != nil || (r.sequence == 0) != (r.session == ID{}) {
		return r, invalid("%s and %s belong together, and the latter counts from 1", headerSession, headerSequence)
	}
	return r, nil
}
