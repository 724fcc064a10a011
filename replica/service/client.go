package service

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"gopherwood/internal/platform/concurrent"
)

// ClientConfig describes a Client. Only Members is required.
type ClientConfig struct {
	// Members are the addresses of some members, as host:port. The client learns the others from them.
	Members []string
	// Name is the members' replica.Config.Name; others are not used. Default: that of the first member that answers.
	Name string
	// Token is sent as a bearer token; see Tokens.
	Token string
	// TLS, if not nil, protects the connections.
	TLS *tls.Config
	// AttemptTimeout is how long one member may take before the next is tried. It doubles after each round of
	// attempts in which it was exceeded, up to 30 s. Default 2 s.
	AttemptTimeout time.Duration
	// Transport, if not nil, makes the requests, for example with credentials of another kind.
	Transport http.RoundTripper
}

// Client calls a service from any program. It keeps to one member until that fails, and then retries on the others
// until the context of the call ends. It is safe for concurrent use.
type Client struct {
	cfg    ClientConfig
	scheme string
	ctx    context.Context // ends with Close
	close  context.CancelFunc

	mu         sync.Mutex
	name       string
	deployment string   // that of the first member that has answered
	advertised string   // the last list from a member
	members    []string // those and the configured ones
	current    string
	position   ID        // the latest that it has seen
	idle       []request // only session and sequence are set
}

// NewClient returns a client, which connects at its first call.
func NewClient(cfg ClientConfig) (*Client, error) {
	if len(cfg.Members) == 0 {
		return nil, errors.New("service: a client needs the address of a member")
	}
	c := &Client{cfg: cfg, scheme: "http", name: url.QueryEscape(cfg.Name)}
	c.cfg.AttemptTimeout = cmp.Or(cfg.AttemptTimeout, attemptTimeout)
	c.cfg.Members, c.cfg.Token = slices.Clone(cfg.Members), strings.TrimSpace(cfg.Token)
	for _, address := range cfg.Members {
		if !isAddress(address) {
			return nil, fmt.Errorf("service: the address %q must have the form host:port", address)
		}
	}
	if cfg.TLS != nil {
		c.scheme = "https"
	}
	if cfg.Transport == nil {
		c.cfg.Transport = &http.Transport{
			TLSClientConfig: cfg.TLS, MaxIdleConnsPerHost: idleConns, IdleConnTimeout: idleTimeout / 2,
			DisableCompression: true,
		}
	}
	c.members, c.current = c.cfg.Members, c.cfg.Members[rand.IntN(len(cfg.Members))]
	c.ctx, c.close = context.WithCancel(context.Background())
	return c, nil
}

func isAddress(address string) bool {
	u, err := url.Parse("//" + address)
	return err == nil && u.Host == address && u.Port() != "" && !strings.Contains(address, ",")
}

// Close ends the calls of the client, and the renewals of its leases.
func (c *Client) Close() {
	c.close()
	(&http.Client{Transport: c.cfg.Transport}).CloseIdleConnections()
}

// call gives a command a session that no other call is using.
func (c *Client) call(parent context.Context, r request) (reply, error) {
	ctx, cancel := context.WithCancelCause(parent)
	defer cancel(nil)
	defer context.AfterFunc(c.ctx, func() { cancel(ErrClosed) })()
	if c.ctx.Err() != nil {
		return reply{}, ErrClosed
	}
	if !r.op.once {
		return c.retry(ctx, r)
	}
	for {
		s, err := c.takeSession(ctx)
		if err != nil {
			return reply{}, err
		}
		r.session, r.sequence = s.session, s.sequence+1
		answer, err := c.retry(ctx, r)
		if !errors.Is(err, errNoSession) { // otherwise it was certainly not applied
			c.mu.Lock()
			c.idle = append(c.idle, request{session: r.session, sequence: r.sequence})
			c.mu.Unlock()
			return answer, err
		}
	}
}

func (c *Client) takeSession(ctx context.Context) (s request, err error) {
	c.mu.Lock()
	if last := len(c.idle) - 1; last >= 0 {
		s, c.idle = c.idle[last], c.idle[:last]
	}
	c.mu.Unlock()
	if s.session == (ID{}) {
		s.session, _, err = invoke[ID](ctx, c, request{op: opOpen}, struct{}{})
	}
	return s, err
}

// retry tries the members in rounds. A refusal ends it only with its round, as the next member may have another release
// or other credentials.
func (c *Client) retry(ctx context.Context, r request) (reply, error) {
	timeout := min(c.cfg.AttemptTimeout, cmp.Or(r.timeout, requestTimeout))
	pause, nextTimeout := firstPause, timeout
	outcome := ErrUnavailable
	var last, refusal error
	for tried := 1; ctx.Err() == nil; tried++ {
		member, answer, err := c.attempt(ctx, r, timeout)
		switch {
		case err == nil:
			return answer, nil
		case errors.Is(err, ErrOutcomeUnknown) && r.op.once:
			outcome = ErrOutcomeUnknown
		case !errors.Is(err, ErrOutcomeUnknown) && !errors.Is(err, ErrUnavailable):
			refusal = err
		}
		if errors.Is(err, errNoSession) || errors.Is(ctx.Err(), context.Canceled) {
			break
		}
		if errors.Is(err, context.DeadlineExceeded) {
			nextTimeout = min(2*timeout, requestTimeout)
		}
		last = err
		if tried < c.leave(member) {
			continue
		}
		if refusal != nil {
			break
		}
		concurrent.Sleep(ctx, pause/2+rand.N(pause))
		tried, pause, timeout = 0, min(2*pause, maxPause), nextTimeout
	}
	switch {
	case last == nil && refusal == nil:
		return reply{}, fmt.Errorf("%w: %w", outcome, context.Cause(ctx))
	case refusal == nil:
		return reply{}, fmt.Errorf("%w: %w (last attempt: %s)", outcome, context.Cause(ctx), last.Error())
	case outcome == ErrOutcomeUnknown:
		return reply{}, fmt.Errorf("%w: %s", outcome, refusal.Error())
	}
	return reply{}, refusal
}

// leave makes the client go on to the next member, unless another call has. It returns the number of members.
func (c *Client) leave(member string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current == member {
		c.current = c.members[(slices.Index(c.members, member)+1)%len(c.members)]
	}
	return len(c.members)
}

// attempt sends a request to the current member. An error other than ErrOutcomeUnknown means that it had no effect.
func (c *Client) attempt(ctx context.Context, r request, timeout time.Duration) (member string, _ reply, _ error) {
	if r.op.name == opFeed {
		timeout += feedWait
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	c.mu.Lock()
	member, name, deployment, position := c.current, c.name, c.deployment, c.position
	c.mu.Unlock()
	address := c.scheme + "://" + member + Prefix + r.op.name
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(r.argument))
	if err != nil {
		return member, reply{}, err
	}
	req.Header.Set("Content-Type", typeCBOR)
	req.Header.Set(headerName, name)
	req.Header.Set(headerDeployment, deployment)
	if c.cfg.Token != "" {
		req.Header.Set("Authorization", "Bearer "+c.cfg.Token)
	}
	if r.own {
		req.Header.Set(headerAfter, position.String())
	}
	if r.op.once {
		req.Header.Set(headerSession, r.session.String())
		req.Header.Set(headerSequence, strconv.FormatUint(r.sequence, 10))
	}
	answer, err := c.send(req)
	if err != nil {
		err = fmt.Errorf("%s: %w", member, err)
	}
	return member, answer, err
}

func (c *Client) send(req *http.Request) (answer reply, _ error) {
	response, err := c.cfg.Transport.RoundTrip(req)
	if err != nil {
		return reply{}, classify(err)
	}
	defer response.Body.Close()
	position, err := parseID(cmp.Or(response.Header.Get(headerPosition), "missing"))
	if err != nil {
		return reply{}, readRefusal(response)
	}
	answer.cursor = Cursor(response.Header.Get(headerCursor))
	answer.Result, err = io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = json.Unmarshal(answer.Result, &answer.Failure)
	}
	if err != nil {
		return reply{}, mark(err, ErrOutcomeUnknown)
	}
	return answer, c.learn(response.Header, position)
}

// classify says of a transport's error whether the request may have arrived.
func classify(err error) error {
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, plaintext := errors.AsType[tls.RecordHeaderError](err)
	if untrusted || plaintext {
		return err
	}
	if op, _ := errors.AsType[*net.OpError](err); op != nil && op.Op == "dial" {
		return mark(err, ErrUnavailable)
	}
	return mark(err, ErrOutcomeUnknown)
}

// readRefusal returns the error in a response that is not the state machine's.
func readRefusal(response *http.Response) error {
	body, _ := io.ReadAll(io.LimitReader(response.Body, MaxArgumentBytes)) // a part is treated like a proxy's page
	f, status := &failure{}, response.StatusCode
	if json.Unmarshal(body, f) == nil && statuses[f.Code] == status {
		return f
	}
	err := fmt.Errorf("unexpected response %s: %.200q", response.Status, bytes.TrimSpace(body))
	if status/100 != 4 { // a proxy may have passed the request on
		err = mark(err, ErrOutcomeUnknown)
	}
	return err
}

// learn takes what a member has said about the service. Of concurrent first calls, it rejects the answers from a second
// deployment. Those are no commands, which need a session first.
func (c *Client) learn(h http.Header, position ID) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.name, c.deployment = cmp.Or(c.name, h.Get(headerName)), cmp.Or(c.deployment, h.Get(headerDeployment))
	if h.Get(headerDeployment) != c.deployment {
		return fmt.Errorf("%w: this member belongs to another deployment", ErrUnavailable)
	}
	if position.Compare(c.position) < 0 {
		return nil // its list of members may be old too
	}
	c.position = position
	if list := h.Get(headerMembers); list != "" && list != c.advertised {
		all := slices.Concat(c.cfg.Members, strings.Split(list, ","))
		c.advertised, c.members = list, slices.Compact(slices.Sorted(slices.Values(all)))
	}
	return nil
}
