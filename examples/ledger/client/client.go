// Package client is a client of the ledger that retries on any server, and whose requests are applied at most once.
package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"
)

const (
	// attemptTimeout is how long one server gets before the next is tried.
	attemptTimeout = 2 * time.Second
	// retryPause is the pause between attempts.
	retryPause = 10 * time.Millisecond
	// maxReplyBytes bounds a response.
	maxReplyBytes = 4 << 10
)

// ErrSessionExpired says that the ledger no longer knows this client. An earlier attempt of the request may have been
// applied. The next request registers again.
var ErrSessionExpired = errors.New("ledger: session expired; outcome unknown")

// Request moves money.
type Request struct {
	Op      string // "deposit", "transfer" or "withdraw"
	Account string
	To      string // for a transfer
	Amount  uint64
	Memo    []byte
}

// Reply is the outcome of a Request.
type Reply struct {
	Refused string // why no money moved; empty on success
	Entry   uint64 // the number of the journal entry
	Balance uint64 // of Request.Account afterwards
}

// Client is one session. It has one request in flight at a time, so each goroutine needs its own.
type Client struct {
	// Servers are the HTTP addresses, host:port, of one or more members.
	Servers []string
	// HTTP sends the requests. Default: http.DefaultClient.
	HTTP *http.Client
	// Retries counts the attempts that failed and were repeated.
	Retries int

	id, seq uint64
}

// Do sends a request until a server answers it or ctx ends. In the second case it may still be applied, but not after
// this client's next request.
func (c *Client) Do(ctx context.Context, r Request) (Reply, error) {
	if c.id == 0 {
		var registered struct{ Client uint64 }
		if err := c.post(ctx, "/clients", nil, &registered); err != nil {
			return Reply{}, err
		}
		c.id = registered.Client
	}
	c.seq++ // once per request, not per attempt
	query := url.Values{
		"client": {fmt.Sprint(c.id)}, "seq": {fmt.Sprint(c.seq)},
		"account": {r.Account}, "to": {r.To}, "amount": {fmt.Sprint(r.Amount)},
	}
	var reply Reply
	err := c.post(ctx, "/"+r.Op+"?"+query.Encode(), r.Memo, &reply)
	if reply.Refused == "unknown client" {
		c.id = 0
		return Reply{}, ErrSessionExpired
	}
	return reply, err
}

// post tries the servers in turn, starting with the one that answered last.
func (c *Client) post(ctx context.Context, path string, body []byte, reply any) error {
	if len(c.Servers) == 0 {
		return errors.New("ledger: no servers")
	}
	for {
		status, text, err := c.attempt(ctx, "http://"+c.Servers[c.Retries%len(c.Servers)]+path, body)
		if err == nil {
			if status == http.StatusOK || status == http.StatusConflict {
				return json.Unmarshal(text, reply)
			}
			err = fmt.Errorf("ledger: HTTP %d: %s", status, bytes.TrimSpace(text))
			if status < http.StatusInternalServerError {
				return err
			}
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("ledger: outcome unknown: %w (last attempt: %v)", ctx.Err(), err)
		case <-time.After(retryPause):
			c.Retries++
		}
	}
}

func (c *Client) attempt(ctx context.Context, url string, body []byte) (status int, text []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	resp, err := cmp.Or(c.HTTP, http.DefaultClient).Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	text, err = io.ReadAll(io.LimitReader(resp.Body, maxReplyBytes))
	return resp.StatusCode, text, err
}
