package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/member"
	"gopherwood/replica/admin"
)

// JSON reports whether --json is set.
func (c *Client) JSON() bool { return c.json }

// Auth is the value of --auth.
func (c *Client) Auth() string { return c.auth }

// UsesTLS reports whether a flag, a variable or an address asks for TLS.
func (c *Client) UsesTLS() bool {
	return c.tls.Asked() || cliutil.HasTLSVariables() || cliutil.AnyHTTPS(strings.Split(c.addrs, ","))
}

// Connected are the IDs of the members that the leader is in contact with, and its own.
func (c *Client) Connected(ctx context.Context) (ids []uint64, err error) {
	a, _, err := c.askBest(ctx)
	if err != nil {
		return nil, PlainError(ctx, err)
	}
	for _, o := range a.Status.Members {
		if o.Server == a.Status.Server || o.Connected || o.Active {
			ids = append(ids, member.Number(o.Server))
		}
	}
	return ids, nil
}

// CheckAllowed returns the leader's refusal if it would not accept a step with these credentials. It changes nothing.
func (c *Client) CheckAllowed(ctx context.Context) error {
	a, _, err := c.askBest(ctx)
	if err != nil {
		return PlainError(ctx, err)
	}
	err = a.Client.Authorize(ctx)
	if e, ok := errors.AsType[*admin.Error](err); ok && (e.Status == http.StatusForbidden || e.Status == http.StatusUnauthorized) {
		return err
	}
	return nil
}

// PlainError words the failure of an HTTP request for an operator, without its method and URL.
func PlainError(ctx context.Context, err error) error {
	e, ok := errors.AsType[*url.Error](err)
	if !ok {
		return err
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	host := e.URL
	if u, err := url.Parse(e.URL); err == nil {
		host = u.Host
	}
	return fmt.Errorf("admin port %s: %v%.0w", host, e.Err, e) // %.0w wraps e without its text
}
