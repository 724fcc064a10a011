package cliutil

import (
	"crypto/tls"
	"net/http"
	"net/url"
	"strconv"
	"strings"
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
		u, err := url.Parse(AdminURL(a, false))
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

// AdminURL is the address of an admin port that may have been given without a scheme.
func AdminURL(admin string, secure bool) string {
	switch {
	case strings.Contains(admin, "://"):
		return admin
	case secure:
		return "https://" + admin
	}
	return "http://" + admin
}

// AdminTransport is how all commands reach admin ports. It honors HTTP_PROXY, HTTPS_PROXY and NO_PROXY.
func AdminTransport(config *tls.Config) *http.Transport {
	return &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config}
}
