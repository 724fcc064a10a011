package cliutil

import (
	"cmp"
	"crypto/tls"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"

	"gopherwood/internal/platform/adminhttp"
)

// AdminList is the addresses of --admin; a comma too many does no harm.
func AdminList(parts []string) (all []string, err error) {
	for _, a := range parts {
		if a = strings.TrimSpace(a); a == "" {
			continue
		}
		if strings.ContainsAny(a, " ;") {
			return nil, Usagef("--admin %q is not host:port; separate servers with commas", a)
		}
		u, err := url.Parse(adminhttp.URL(a, false))
		if err != nil || u.Hostname() == "" || !isPortOrEmpty(u.Port()) || (u.Scheme != "http" && u.Scheme != "https") {
			return nil, Usagef("--admin %q is not host:port", a)
		}
		all = append(all, a)
	}
	if len(all) == 0 {
		return nil, Usagef("--admin must be host:port,host:port")
	}
	return all, nil
}

func isPortOrEmpty(text string) bool {
	n, err := strconv.Atoi(text)
	return text == "" || err == nil && n >= 1 && n <= MaxPort
}

// AdminClient is how all commands reach admin ports. It follows no redirect, which could lead a password elsewhere.
func AdminClient(config *tls.Config) *http.Client {
	return &http.Client{
		Transport:     &http.Transport{Proxy: adminhttp.Proxy, TLSClientConfig: config},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// AnyHTTPS reports whether an admin address asks for TLS.
func AnyHTTPS(addrs []string) bool {
	return slices.ContainsFunc(addrs, func(a string) bool { return strings.HasPrefix(strings.ToLower(a), "https://") })
}

// AdminAuthorization returns the Authorization header for the value of --auth, or for AuthVariable.
func AdminAuthorization(flag string) (string, error) {
	auth := cmp.Or(flag, os.Getenv(AuthVariable))
	if auth == "" {
		return adminhttp.NoCredentials, nil
	}
	scheme, secret, ok := strings.Cut(auth, ":")
	if !ok || scheme == "" {
		return "", ErrAuthFlag
	}
	return scheme + " " + secret, nil
}

// AdminURLs adds schemes to the addresses of --admin. Unless an address has "http://", a password leaves this host only
// over TLS if it is a SASL password, or if any flag, variable or address asks for TLS.
func AdminURLs(addrs []string, t *ClientTLS, config *tls.Config, authorization string) (urls []string) {
	needsTLS := authorization != adminhttp.NoCredentials &&
		(config != nil || AnyHTTPS(addrs) || strings.HasPrefix(authorization, "sasl "))
	for _, addr := range addrs {
		u, _ := url.Parse(adminhttp.URL(addr, false)) // AdminList has checked it
		isLocal := u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback()
		urls = append(urls, adminhttp.URL(addr, t.Asked() || needsTLS && !isLocal))
	}
	return urls
}
