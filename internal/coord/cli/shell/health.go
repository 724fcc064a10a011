package shell

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/concurrent"
)

// health looks whether something is well.
type health struct {
	check   string // as it was given
	every   time.Duration
	timeout time.Duration
	fails   int

	url    *url.URL // nil: it is always well
	client *http.Client
}

func (h *health) flags(f *pflag.FlagSet) {
	f.StringVar(&h.check, "check", "", "health check: http://host:port/path (status 2xx), tcp://host:port, or /path on the instance's address (HTTPS with --secure)")
	cliutil.DurationVar(f, &h.every, "check-every", 10*time.Second, "health check interval")
	cliutil.DurationVar(f, &h.timeout, "check-timeout", 5*time.Second, "health check timeout")
	f.IntVar(&h.fails, "check-fails", 2, "consecutive failures that mark the instance unhealthy; one success restores it")
	cliutil.GroupFlags(f, "Health check", "check", "check-every", "check-timeout", "check-fails")
	cliutil.AtLeast(f, "check-every", time.Millisecond)
	cliutil.AtLeast(f, "check-timeout", time.Millisecond)
	cliutil.AtLeast(f, "check-fails", 1)
}

// parse makes sense of the flags for an instance at an address.
func (h *health) parse(address string, secure bool) (err error) {
	if h.check == "" {
		return nil
	}
	text := h.check
	h.client = checker(nil)
	switch own := strings.HasPrefix(text, "/"); {
	case own && secure: // as in a Kubernetes probe, the certificate is not verified: nothing is sent, and it rarely names the address
		text, h.client = "https://"+address+text, checker(&tls.Config{InsecureSkipVerify: true})
	case own:
		text = "http://" + address + text
	}
	h.url, err = url.Parse(text)
	if err != nil || h.url.Host == "" || !slices.Contains([]string{"http", "https", "tcp"}, h.url.Scheme) {
		return cliutil.Usagef("--check %q: give http://host:port/path, tcp://host:port, or /path", h.check)
	}
	return nil
}

// watch tells whether it is well, at first and at each change, until ctx ends. It begins unwell.
func (h *health) watch(ctx context.Context, tell func(well bool, why error)) {
	if h.url == nil {
		tell(true, nil)
		return
	}
	well, told, failed := false, false, 0
	for {
		err := h.look(ctx)
		if ctx.Err() != nil {
			return
		}
		switch {
		case err == nil:
			failed = 0
			if !well {
				well = true
				tell(true, nil)
			}
		case well:
			if failed++; failed >= h.fails {
				well = false
				tell(false, err)
			}
		case !told: // it may still be starting
			tell(false, err)
		}
		told = true
		pause := h.every
		if !well && failed == 0 {
			pause = min(pause, time.Second) // nobody has it yet
		}
		if !concurrent.Sleep(ctx, pause) {
			return
		}
	}
}

// checker asks the instance itself: no proxy, and nobody whom a redirect leads to.
func checker(config *tls.Config) *http.Client {
	return &http.Client{
		Transport:     &http.Transport{DisableKeepAlives: true, TLSClientConfig: config},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

func (h *health) look(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, h.timeout)
	defer cancel()
	if h.url.Scheme == "tcp" {
		nc, err := new(net.Dialer).DialContext(ctx, "tcp", h.url.Host)
		if err != nil {
			return err
		}
		return nc.Close()
	}
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, h.url.String(), nil)
	if err != nil {
		return err
	}
	q.Header.Set("User-Agent", "gopherwood-check")
	answer, err := h.client.Do(q)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode < 200 || answer.StatusCode > 299 {
		return fmt.Errorf("%s responded with %s", h.url.Redacted(), answer.Status)
	}
	return nil
}
