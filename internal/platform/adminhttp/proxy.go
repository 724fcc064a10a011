// Package adminhttp has the rules that every client of an admin port follows.
package adminhttp

import (
	"net/http"
	"net/url"
	"slices"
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
