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
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// attempt sends a request to the current member. An error other than ErrOutcomeUnknown means that it had no effect.
func (c *Client) attempt(ctx context.Context, r request, timeout time.Duration) (member string, _ reply, _ error) {
	if r.op.name == opFeed {
		timeout += feedWait
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	c.mu.Lock()
	member, name, position := c.current, c.name, c.position
	c.mu.Unlock()
	address := c.scheme + "://" + member + Prefix + r.op.name
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(r.argument))
	if err != nil {
		return member, reply{}, err
	}
	req.Header.Set("Content-Type", typeCBOR)
	if name != "" {
		req.Header.Set(headerName, name)
	}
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
	c.learn(response.Header, position)
	return answer, nil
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
		if f.Code == errOtherService {
			return mark(f, ErrUnavailable)
		}
		return f
	}
	err := fmt.Errorf("unexpected response %s: %.200q", response.Status, bytes.TrimSpace(body))
	if status/100 != 4 { // a proxy may have passed the request on
		err = mark(err, ErrOutcomeUnknown)
	}
	return err
}

// learn takes what a member has said about the service.
func (c *Client) learn(h http.Header, position ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.name = cmp.Or(c.name, h.Get(headerName))
	if position.Compare(c.position) < 0 {
		return // its list of members may be old too
	}
	c.position = position
	if list := h.Get(headerMembers); list != "" && list != c.advertised {
		all := slices.Concat(c.cfg.Members, strings.Split(list, ","))
		c.advertised, c.members = list, slices.Compact(slices.Sorted(slices.Values(all)))
	}
}
