// Package adminhttp has what the clients and the handlers of admin ports share.
package adminhttp

import (
	"cmp"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// NoCredentials is the Authorization header of a client that has only its address.
const NoCredentials = "ip self"

// Proxy is http.ProxyFromEnvironment, except that a request with credentials and without TLS goes to its server directly.
func Proxy(r *http.Request) (*url.URL, error) {
	isSecret := func(header string) bool { return header != NoCredentials }
	if r.URL.Scheme != "https" && slices.ContainsFunc(r.Header.Values("Authorization"), isSecret) {
		return nil, nil
	}
	return http.ProxyFromEnvironment(r)
}

// URL returns the URL of an admin address. If that is only host:port, secure chooses the scheme.
func URL(addr string, secure bool) string {
	switch {
	case strings.Contains(addr, "://"):
		return addr
	case secure:
		return "https://" + addr
	}
	return "http://" + addr
}

// BaseURL returns the URL of an admin address, which is host:port or a URL, without a final slash.
func BaseURL(addr string) string { return strings.TrimSuffix(URL(addr, false), "/") }

// WriteJSON sends a response.
func WriteJSON(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // it fails only if the client has gone
}

// TrackingWriter records whether anything was written, and a write error: a full local disk is no corrupt backup.
type TrackingWriter struct {
	To    io.Writer
	Began bool
	Err   error
}

// Write implements io.Writer.
func (t *TrackingWriter) Write(b []byte) (int, error) {
	n, err := t.To.Write(b)
	t.Began, t.Err = true, cmp.Or(err, t.Err)
	return n, err
}
