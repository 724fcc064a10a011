package service

import (
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

type response struct {
	status int
	body   string
	header http.Header
}

// post sends JSON, with further headers as pairs of a name and a value.
func post(t *testing.T, network http.RoundTripper, s *Service, operation, body string, headers ...string) response {
	t.Helper()
	address := "http://" + s.options.Advertise + Prefix + operation
	req := got(http.NewRequestWithContext(bounded(t), http.MethodPost, address, strings.NewReader(body))).ok(t)
	req.Header.Set("Content-Type", typeJSON)
	for ; len(headers) > 0; headers = headers[2:] {
		req.Header.Set(headers[0], headers[1])
	}
	r := got(network.RoundTrip(req)).ok(t)
	defer r.Body.Close()
	return response{r.StatusCode, string(got(io.ReadAll(r.Body)).ok(t)), r.Header}
}

func (r response) is(t *testing.T, status int, part string) response {
	t.Helper()
	if r.status != status || !strings.Contains(r.body, part) {
		t.Errorf("got %d %.200s, want %d with %s", r.status, r.body, status, part)
	}
	return r
}

func TestJSON(t *testing.T) {
	t.Parallel()
	s, network := standalone(t, Options{}), direct(t)
	cursor := post(t, network, s, "total", `"a"`).is(t, 200, "0").header.Get(headerCursor)
	session := strings.Trim(post(t, network, s, "session.open", "").is(t, 200, "-").body, `"`)
	for range 2 {
		post(t, network, s, "add", `"a"`, headerSession, session, headerSequence, "1").is(t, 200, "1")
	}
	position := post(t, network, s, "add", `"a"`).is(t, 200, "2").header.Get(headerPosition)
	post(t, network, s, "total", `"a"`, headerAfter, position).is(t, 200, "2")
	post(t, network, s, "feed.read", `"`+cursor+`"`).is(t, 200, `"event":"a"},{"cursor":"2-`)
	post(t, network, s, "refuse", `"why"`).is(t, 409, `{"code":"refused","message":"refused: why"}`)

	lease := post(t, network, s, "lease.grant", `{"ttl_ms": 3600000}`).is(t, 200, "-").body
	post(t, network, s, "hold", `{"Key": "k", "Lease": `+lease+`}`).is(t, 200, "-")
	post(t, network, s, "lease.renew", lease).is(t, 200, "{}")
	post(t, network, s, "lease.revoke", lease).is(t, 200, "{}")
	post(t, network, s, "lease.renew", lease).is(t, 409, string(ErrNoLease))

	// Within a session, this would use two sessions at once, whose order of eviction is then undefined.
	other := post(t, network, s, "session.open", "", headerSession, session, headerSequence, "1").is(t, 200, "-")
	got(other.header.Get(headerName), nil).is(t, "counters")
}

func TestBadRequests(t *testing.T) {
	t.Parallel()
	s, network := standalone(t, Options{}), direct(t)
	cbor := []string{"Content-Type", typeCBOR}
	for _, c := range []struct {
		operation, body string
		headers         []string
		status          int
		part            string
	}{
		{"missing", `"a"`, nil, 400, "no operation"},
		{"lease.expire", `{}`, nil, 400, "no operation"},
		{"member.announce", `{}`, nil, 400, "no operation"},
		{"version.enable", `9`, nil, 400, "no operation"},
		{"add", `"a`, nil, 400, "invalid"},
		{"add", `"a" "b"`, nil, 400, "invalid"},
		{"add", `1`, nil, 400, "invalid"},
		{"hold", `{"Other": 1}`, nil, 400, "Other"},
		{"hold", `{"Lease": "1"}`, nil, 400, "hyphen"},
		{"add", `"` + strings.Repeat("x", MaxArgumentBytes) + `"`, nil, 400, "at most"},
		{"add", "\x7b\xff\xff\xff\xff\xff\xff\xff\xff", cbor, 400, "invalid"},
		{"hold", strings.Repeat("\x81", 100_000), cbor, 400, "nested"},
		{"hold", "\xa1\x61x\x01", cbor, 400, "unknown field"},
		{"add", `"a"`, []string{"Content-Type", "text/plain"}, 400, "Content-Type"},
		{"add", `"a"`, []string{headerSession, "1-1"}, 400, "belong together"},
		{"add", `"a"`, []string{headerSequence, "1"}, 400, "belong together"},
		{"add", `"a"`, []string{headerSession, "x", headerSequence, "1"}, 400, "hyphen"},
		{"add", `"a"`, []string{headerSession, "1-1", headerSequence, "-1"}, 400, "counts from 1"},
		{"add", `"a"`, []string{headerSession, "9-9", headerSequence, "1"}, 410, string(errNoSession)},
		{"add", `"a"`, []string{headerName, "other"}, 503, "another service"},
		{"total", `"a"`, []string{headerAfter, "x"}, 400, "hyphen"},
		{"lease.grant", `{"ttl_ms": 9223372036854775807}`, nil, 409, "TTL"},
	} {
		post(t, network, s, c.operation, c.body, c.headers...).is(t, c.status, c.part)
	}
	got(total.Read(bounded(t), s, "a")).is(t, 0)
}

func TestArgumentMustBeDecodableAndSmallAsItIsLogged(t *testing.T) {
	got(canonical[time.Time]([]byte("\xc1\x1b\x00\x00\x01\x00\x00\x00\x00\x00"), false)).fails(t, ErrInvalid) // year 36812
	got(canonical[[]holding]([]byte("["+strings.Repeat("{},", 200_000)+"{}]"), true)).fails(t, errTooLarge)
}

func TestRequestsAreBounded(t *testing.T) {
	t.Parallel()
	s, network := standalone(t, Options{}), direct(t)
	const others = maxPendingBytes - requestBytes - 3
	s.pending.Add(others)
	post(t, network, s, "add", `"ab"`).is(t, 503, "too many requests")
	post(t, network, s, "add", `"a"`).is(t, 200, "1")
	got(s.pending.Load(), nil).is(t, others)
}

func TestDefaultAdmitsOnlyLocalRequests(t *testing.T) {
	t.Parallel()
	s, network := standalone(t, Options{}), direct(t)
	post(t, network, s, "add", `"a"`).is(t, 200, "1")
	post(t, network, s, "add", `"a"`, "Via", "a proxy").is(t, 401, "only root") // on the connection that was admitted

	remote, w := httptest.NewRequest(http.MethodPost, Prefix+"add", nil), httptest.NewRecorder()
	s.Handler().ServeHTTP(w, remote)
	got(w.Code, nil).is(t, 401)

	req := got(http.NewRequest(http.MethodGet, "http://"+s.options.Advertise+"/replica/status", nil)).ok(t)
	status := got(network.RoundTrip(req)).ok(t)
	got(status.StatusCode, status.Body.Close()).is(t, 200)
}

func TestTokensAndTLS(t *testing.T) {
	t.Parallel()
	certified := httptest.NewTLSServer(nil) // for its certificate
	certified.Close()
	trust := certified.Client().Transport.(*http.Transport).TLSClientConfig
	tokens := Tokens(map[string]string{"worker": "secret\n", "scheduler": "other", "nobody": ""})
	ctx, s := bounded(t), standalone(t, Options{TLS: certified.TLS, Authenticate: func(req *http.Request) (string, error) {
		caller, err := tokens(req)
		if caller == "worker" && req.PathValue("operation") == "feed.read" {
			err = errRefused
		}
		return caller, err
	}})
	with := func(token string, config *tls.Config) *Client {
		return newClient(t, ClientConfig{Token: token, TLS: config, AttemptTimeout: requestTimeout}, s.options.Advertise)
	}
	got(sign.Do(ctx, with("secret", trust), none{})).is(t, "worker")
	got(whoami.Read(ctx, with("other", trust), none{})).is(t, "scheduler")
	watch(t, ctx, with("secret", trust), "")().fails(t, ErrDenied)
	got(add.Do(ctx, with("wrong", trust), "a")).fails(t, ErrDenied)
	got(add.Do(ctx, with("", trust), "a")).fails(t, ErrDenied)
	_, err := add.Do(ctx, with("secret", &tls.Config{}), "a")
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); !ok {
		t.Errorf("with a server that is not trusted: %v", err)
	}
	got(total.Read(ctx, s, "a")).is(t, 0)
}
