package history

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"gopherwood/internal/coord/history/historywire"
	"gopherwood/internal/platform/idle"
)

// adminHeader must be in every request that changes something. A page in a browser cannot send it to another site.
const adminHeader = "Gopherwood-Admin"

// request is one HTTP request to a history route.
type request struct {
	path   string
	values url.Values
	post   bool
	body   []byte        // JSON
	wait   time.Duration // how long the server may hold the request
	accept string
	public bool // it needs no credentials
}

// send makes a request to one server. read must close the response's body.
func (c *Client) send(ctx context.Context, s server, r request, read func(*http.Response) error) error {
	limited, timer := idle.WithTimeout(ctx, c.options.Timeout+r.wait)
	defer timer.Stop()
	method := http.MethodGet
	if r.post {
		method = http.MethodPost
	}
	req, err := http.NewRequestWithContext(limited, method, s.url+r.path, bytes.NewReader(r.body))
	if err != nil {
		return err
	}
	req.URL.RawQuery = r.values.Encode()
	req.Header.Set(adminHeader, "1")
	if !r.public && len(c.options.Authorization) > 0 {
		req.Header["Authorization"] = c.options.Authorization
	}
	if r.accept != "" {
		req.Header.Set("Accept", r.accept)
	}
	if r.body != nil {
		req.Header.Set("Content-Type", historywire.BinaryType)
	}
	response, err := c.http.Do(req)
	if err == nil {
		response.Body = timer.Body(response.Body)
		err = read(response)
	} else if e, ok := errors.AsType[*url.Error](err); ok {
		err = e.Err // the URL adds nothing to the address
	}
	refusal, isRefusal := errors.AsType[*historywire.Error](err)
	switch {
	case isRefusal:
		if other := c.pin(refusal.Ensemble); other != nil {
			return other
		}
		if refusal.Code == historywire.CodeBadRequest && response.TLS == nil && strings.Contains(refusal.Text, "HTTPS server") {
			refusal.Text = "it accepts HTTPS only: use https://, and trust the CA that signed its certificate"
		}
	case err != nil && limited.Err() != nil && ctx.Err() == nil:
		return fmt.Errorf("timed out after %v", c.options.Timeout+r.wait)
	}
	return err
}

// sendJSON is send for a route that answers with JSON.
func (c *Client) sendJSON(ctx context.Context, s server, r request, answer any) error {
	return c.send(ctx, s, r, func(response *http.Response) error { return historywire.ReadJSON(response, answer) })
}
