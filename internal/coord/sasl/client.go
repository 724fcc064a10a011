package sasl

import (
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/xdg-go/scram"
)

// Client is a client's side of one authentication. It is for one goroutine.
type Client struct {
	name, password string
	uri            string // what the user is proved to, in DIGEST-MD5
	step           func(challenge []byte) (answer []byte, err error)
	done           bool
	expect         string // the server's last token, in DIGEST-MD5
	scram          *scram.ClientConversation
}

// NewClient begins an authentication as a user. The mechanism is DIGEST-MD5 or SCRAM-SHA-256, in any case of letters.
func NewClient(mechanism, name, password string) (*Client, error) {
	c := &Client{name: name, password: password, uri: digestService + "/" + digestHost}
	if name == "" || len(name) > maxNameBytes || len(password) > maxPasswordBytes || !utf8.ValidString(name+password) {
		return nil, errors.New("sasl: the user name must be non-empty UTF-8, and the password UTF-8")
	}
	switch strings.ToUpper(mechanism) {
	case nameDigest:
		c.step = c.digestHello
	case nameSCRAM:
		c.step = c.scramHello
	default:
		return nil, fmt.Errorf("sasl: unknown mechanism %q; supported: DIGEST-MD5 and SCRAM-SHA-256", short(mechanism))
	}
	return c, nil
}

// NewLearner begins one with a server of ZooKeeper's as its own ensemble's servers do (SaslQuorumAuthLearner).
func NewLearner(name, password string) (*Client, error) {
	c, err := NewClient(nameDigest, name, password)
	if c != nil {
		c.uri = quorumService + "/" + quorumHost
	}
	return c, err
}

// Done says whether the server has accepted the client, and has proved to know its password.
func (c *Client) Done() bool { return c.done }

var (
	errServer = errors.New("the server has not proved that it knows the password")
	errAfter  = errors.New("the server sent a token after authentication completed")
)

// Step takes the server's token, nil at first, and returns the client's next. There is none to be sent when the client is Done.
func (c *Client) Step(challenge []byte) (answer []byte, err error) {
	if c.done {
		return nil, errAfter
	}
	return c.step(challenge)
}

func (c *Client) digestHello([]byte) ([]byte, error) {
	c.step = c.digestAnswer
	return []byte{}, nil
}

func (c *Client) digestAnswer(challenge []byte) ([]byte, error) {
	f, err := parseFields(challenge)
	if err != nil {
		return nil, err
	}
	if f["algorithm"] != "md5-sess" || f["nonce"] == "" {
		return nil, errMalformed
	}
	r := digestResponse{user: c.name, realm: f["realm"], nonce: f["nonce"], cnonce: rand.Text(), nc: "00000001", qop: "auth", uri: c.uri}
	ha1 := digestHA1(r.user, r.realm, c.password)
	c.expect = "rspauth=" + r.proof(ha1, "")
	c.step = c.last
	return fmt.Appendf(nil, `charset=utf-8,username=%s,realm=%s,nonce=%s,nc=%s,cnonce=%s,digest-uri=%s,response=%s,qop=auth`,
		quote(r.user), quote(r.realm), quote(r.nonce), r.nc, quote(r.cnonce), quote(r.uri), r.proof(ha1, "AUTHENTICATE")), nil
}

// last takes the server's proof that it knows the password too.
func (c *Client) last(challenge []byte) ([]byte, error) {
	if subtle.ConstantTimeCompare(challenge, []byte(c.expect)) != 1 {
		return nil, errServer
	}
	c.done = true
	return nil, nil
}

func (c *Client) scramHello([]byte) ([]byte, error) {
	c.scram, c.step = scramClient(c.name, c.password).NewConversation(), c.scramAnswer
	hello, err := c.scram.Step("")
	return []byte(hello), err
}

func (c *Client) scramAnswer(challenge []byte) ([]byte, error) {
	fields := strings.Split(string(challenge), ",")
	if len(challenge) > maxSCRAMBytes || len(fields) < 3 {
		return nil, errMalformed
	}
	n, err := strconv.Atoi(strings.TrimPrefix(fields[2], "i=")) // the library has no upper bound
	if err != nil || n < minIterations || n > maxIterations {
		return nil, fmt.Errorf("the server's iteration count is outside the range %d to %d", minIterations, maxIterations)
	}
	answer, err := c.scram.Step(string(challenge))
	if err != nil {
		return nil, errMalformed
	}
	c.step = c.scramLast
	return []byte(answer), nil
}

func (c *Client) scramLast(challenge []byte) ([]byte, error) {
	if _, err := c.scram.Step(string(challenge)); err != nil {
		return nil, errServer
	}
	c.done = true
	return nil, nil
}
