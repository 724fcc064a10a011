package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"gopherwood/internal/platform/adminhttp"
	"gopherwood/internal/platform/errclass"
	"gopherwood/internal/platform/member"
	"gopherwood/replica"
)

// Error is an error response from a [Handler].
type Error struct {
	Status int    `json:"-"` // the HTTP status code
	Text   string `json:"error"`
	Leader uint16 `json:"leader,omitempty"` // the leader's server ID, if the request must go to the leader
}

// Error returns e.Text.
func (e *Error) Error() string { return e.Text }

// Is classifies the error for Gopherwood's commands.
func (e *Error) Is(target error) bool { return target == statusClasses[e.Status] }

var statusClasses = map[int]errclass.Class{
	http.StatusBadRequest: errclass.Invalid, http.StatusForbidden: errclass.Denied,
	http.StatusUnauthorized: errclass.Denied, http.StatusMisdirectedRequest: errclass.NotLeader,
	http.StatusConflict: errclass.Refused, http.StatusServiceUnavailable: errclass.Unavailable,
}

// NotLeader reports whether the request failed because it must be sent to the leader.
func (e *Error) NotLeader() bool { return e.Status == http.StatusMisdirectedRequest }

// Client calls the admin API of one member. It is safe for concurrent use.
type Client struct {
	// Addr is host:port, or a base URL without Prefix.
	Addr string
	// Authorization, if not empty, is sent as the Authorization header.
	Authorization string
	// HTTP sends the requests. Default: http.DefaultClient.
	HTTP *http.Client
}

func (c *Client) do(ctx context.Context, method, path string, query url.Values, body io.Reader) (*http.Response, error) {
	u := adminhttp.BaseURL(c.Addr) + path
	if len(query) > 0 {
		u += "?" + query.Encode()
	}
	req, err := http.NewRequestWithContext(ctx, method, u, body)
	if err != nil {
		return nil, fmt.Errorf("admin: %w", err)
	}
	req.Header.Set(Header, "1")
	if c.Authorization != "" {
		req.Header.Set("Authorization", c.Authorization)
	}
	resp, err := cmp.Or(c.HTTP, http.DefaultClient).Do(req)
	if err != nil {
		return nil, fmt.Errorf("admin: %w", err)
	}
	if resp.StatusCode == http.StatusOK {
		return resp, nil
	}
	defer resp.Body.Close()
	e := &Error{Status: resp.StatusCode}
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxErrorBytes))
	switch {
	case err == nil && json.Unmarshal(text, e) == nil && e.Text != "":
	case resp.TLS == nil && strings.Contains(string(text), "HTTPS"): // net/http's response to plain HTTP
		e.Text = fmt.Sprintf("%s accepts HTTPS only: use https://%s, and trust the CA that signed its certificate", c.Addr, req.URL.Host)
	default:
		e.Text = fmt.Sprintf("%s returned %s for %s: is this the admin port of a service that embeds replica?", c.Addr, resp.Status, u)
	}
	return nil, e
}

// Ask sends a request and decodes the JSON response into answer. The path must begin with a slash, and may be one of
// the service's own routes on the same port.
func (c *Client) Ask(ctx context.Context, method, path string, query url.Values, answer any) error {
	return c.Send(ctx, method, path, query, nil, answer)
}

// Send is like Ask, with a request body.
func (c *Client) Send(ctx context.Context, method, path string, query url.Values, body io.Reader, answer any) error {
	resp, err := c.do(ctx, method, path, query, body)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxResponseBytes)).Decode(answer); err != nil {
		return fmt.Errorf("admin: the response from %s is not JSON (%w): is this the admin port of a service that embeds replica?", c.Addr, err)
	}
	return nil
}

// ask calls one of the handler's routes.
func ask[T any](ctx context.Context, c *Client, method, what string, query url.Values) (*T, error) {
	answer := new(T)
	return answer, c.Ask(ctx, method, Prefix+what, query, answer)
}

func (c *Client) change(ctx context.Context, what string, query url.Values) (*Status, error) {
	return ask[Status](ctx, c, http.MethodPost, what, query)
}

// Status returns the member's status.
func (c *Client) Status(ctx context.Context) (*Status, error) {
	return ask[Status](ctx, c, http.MethodGet, "status", nil)
}

// Log returns up to n entries of the member's Raft log, starting at index from.
func (c *Client) Log(ctx context.Context, from uint64, n int) (*replica.Log, error) {
	query := url.Values{"from": {strconv.FormatUint(from, 10)}, "n": {strconv.Itoa(n)}}
	return ask[replica.Log](ctx, c, http.MethodGet, "log", query)
}

// Snapshot makes the member write a snapshot.
func (c *Client) Snapshot(ctx context.Context) (*Status, error) {
	return c.change(ctx, "snapshot", nil)
}

// Purge makes the member write a snapshot, and delete the log entries and snapshots before it. See
// [replica.Replica.PurgeLog].
func (c *Client) Purge(ctx context.Context) (*Status, error) {
	return c.change(ctx, "purge", nil)
}

// Transfer transfers leadership to server, or to any member if server is 0. It must be sent to the leader.
func (c *Client) Transfer(ctx context.Context, server uint16) (*Status, error) {
	q := url.Values{}
	if server != 0 {
		q.Set("to", strconv.FormatUint(member.Number(server), 10))
	}
	return c.change(ctx, "transfer", q)
}

// Add makes server a voter or an observer of the ensemble. It must be sent to the leader.
func (c *Client) Add(ctx context.Context, server uint16, observer bool) (*Status, error) {
	return c.change(ctx, "add", url.Values{"id": {strconv.FormatUint(member.Number(server), 10)}, "observer": {strconv.FormatBool(observer)}})
}

// Remove removes server from the ensemble. It must be sent to the leader.
func (c *Client) Remove(ctx context.Context, server uint16) (*Status, error) {
	return c.change(ctx, "remove", url.Values{"id": {strconv.FormatUint(member.Number(server), 10)}})
}

// Backup streams a backup from the member to w, and verifies it while copying.
func (c *Client) Backup(ctx context.Context, w io.Writer) (replica.BackupInfo, error) {
	return c.backup(ctx, w, nil)
}

// BackupStale is like Backup, but works without a quorum, so the backup may be out of date. See
// [replica.Replica.BackupStale].
func (c *Client) BackupStale(ctx context.Context, w io.Writer) (replica.BackupInfo, error) {
	return c.backup(ctx, w, url.Values{"stale": {"true"}})
}

func (c *Client) backup(ctx context.Context, w io.Writer, query url.Values) (replica.BackupInfo, error) {
	resp, err := c.do(ctx, http.MethodGet, Prefix+"backup", query, nil)
	if err != nil {
		return replica.BackupInfo{}, err
	}
	defer resp.Body.Close()
	to := &adminhttp.TrackingWriter{To: w}
	info, err := replica.VerifyBackup(io.TeeReader(resp.Body, to))
	if to.Err != nil {
		return info, fmt.Errorf("admin: the backup could not be written: %w", to.Err)
	}
	if err != nil {
		return info, fmt.Errorf("admin: the backup from %s is incomplete: %w", c.Addr, err)
	}
	return info, nil
}

// Authorize returns the error with which the member would refuse a change by this client, and changes nothing. It
// returns nil for a member that is too old to tell.
func (c *Client) Authorize(ctx context.Context) error {
	_, err := ask[struct{}](ctx, c, http.MethodPost, "authorize", nil)
	if e, ok := errors.AsType[*Error](err); ok && e.Status == http.StatusNotFound {
		return nil
	}
	return err
}
