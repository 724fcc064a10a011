package client

import (
	"fmt"
	"net"

	"gopherwood/internal/coord/sasl"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// SASL is how a client authenticates itself, on every connection and before anything else is sent on it.
type SASL struct {
	Mechanism string // "DIGEST-MD5" or "SCRAM-SHA-256"
	User      string
	Password  string
}

// proveSASL authenticates the client on a connection that nobody else uses yet. zk.ErrAuthFailed in its error ends the
// client: the server has refused it, or has not proved that it knows the password too.
func (c *Client) proveSASL(nc net.Conn) error {
	s := c.opts.SASL
	x, err := sasl.NewClient(s.Mechanism, s.User, s.Password)
	if err != nil {
		return err
	}
	var challenge []byte
	for {
		token, err := x.Step(challenge)
		if err != nil {
			return fmt.Errorf("SASL %s as %s: %w: %w", s.Mechanism, s.User, err, zk.ErrAuthFailed)
		}
		if x.Done() {
			return nil
		}
		if challenge, err = c.exchangeToken(nc, token); err != nil {
			return fmt.Errorf("SASL %s as %s: %w", s.Mechanism, s.User, err)
		}
	}
}

// exchangeToken sends a token and reads the server's. Nothing else can come: no watch is armed on this connection.
func (c *Client) exchangeToken(nc net.Conn, token []byte) ([]byte, error) {
	c.mu.Lock()
	c.xid = nextXid(c.xid)
	xid := c.xid
	c.mu.Unlock()
	request := wire.AppendRequest(nil, xid, zk.OpSASL, &wire.SASLToken{Token: token})
	frame, err := exchange(nc, request, sasl.MaxTokenBytes)
	if err != nil {
		return nil, err
	}
	d := wire.NewDecoder(frame)
	var reply wire.ReplyHeader
	var r wire.SASLToken
	reply.Decode(&d)
	switch {
	case d.Err() == nil && reply.Xid != xid:
		return nil, fmt.Errorf("the server sent a reply with xid %d, not %d", reply.Xid, xid)
	case d.Err() == nil && reply.Err == zk.ErrSessionClosedRequireSASL:
		return nil, zk.ErrAuthFailed
	case d.Err() == nil && reply.Err != zk.OK:
		return nil, reply.Err
	}
	if r.Decode(&d); d.Err() != nil {
		return nil, d.Err()
	}
	return r.Token, nil
}
