// Package quorumauth implements the authentication between ZooKeeper's servers under quorum.auth.enableSasl: DIGEST-MD5
// on each new connection. The connecting side uses the section QuorumLearner of its JAAS file, and the accepting side
// QuorumServer.
package quorumauth

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"gopherwood/internal/coord/sasl"
)

// What each side sends is a QuorumAuthPacket: int64 authMagic, int32 status, int32 length, token.
const (
	authMagic  = 0x5f2435013501edcc
	authHeader = 8 + 4 + 4
	maxToken   = 4096

	authInProgress = 0
	authDone       = 1
	authRefused    = -1
)

// Starts reports whether a connection whose first 4 bytes are first begins with a login.
func Starts(first []byte) bool { return binary.BigEndian.Uint32(first) == authMagic>>32 }

// Login authenticates to a ZooKeeper server as a member of its ensemble, on a new connection. After an error the
// connection must be closed.
func Login(nc net.Conn, name, password string, timeout time.Duration) error {
	c, err := sasl.NewLearner(name, password)
	if err != nil {
		return err
	}
	if err := nc.SetDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	var challenge []byte
	for asked := false; ; asked = true {
		token, err := c.Step(challenge)
		if err != nil {
			return fmt.Errorf("authentication to ZooKeeper's leader failed: %w", err)
		}
		if c.Done() {
			return nc.SetDeadline(time.Time{})
		}
		if _, err := nc.Write(packet(authInProgress, token)); err != nil {
			return err
		}
		status, got, err := read(nc)
		switch {
		case err != nil && !asked:
			return fmt.Errorf("ZooKeeper's leader does not respond to SASL authentication (%w): either its servers require TLS (sslQuorum), so configure the same here; or they do not use quorum SASL, so remove the section QuorumLearner from the JAAS file", err)
		case err != nil || status != authInProgress && status != authDone:
			return fmt.Errorf("ZooKeeper's leader does not accept the user %q of the section QuorumLearner", name)
		}
		challenge = got
	}
}

// Check authenticates a connecting ZooKeeper server; r reads from nc. The caller sets the deadlines. After an error the
// connection must be closed.
func Check(nc io.Writer, r io.Reader, users sasl.Mechanism) error {
	for x := sasl.NewExchange([]sasl.Mechanism{users}); ; {
		_, token, err := read(r)
		if err != nil {
			return fmt.Errorf("it did not complete authentication: %w", err)
		}
		answer, user, refused := x.Step(token)
		status := int32(authInProgress)
		switch {
		case refused != nil:
			status = authRefused
		case user != "":
			status = authDone
		}
		if _, err := nc.Write(packet(status, answer)); err != nil || refused != nil || user != "" {
			return errors.Join(refused, err)
		}
	}
}

func packet(status int32, token []byte) []byte {
	b := binary.BigEndian.AppendUint64(nil, authMagic)
	b = binary.BigEndian.AppendUint32(b, uint32(status))
	b = binary.BigEndian.AppendUint32(b, uint32(len(token)))
	return append(b, token...)
}

func read(r io.Reader) (status int32, token []byte, err error) {
	var h [authHeader]byte
	if _, err := io.ReadFull(r, h[:]); err != nil {
		return 0, nil, err
	}
	n := binary.BigEndian.Uint32(h[12:])
	if binary.BigEndian.Uint64(h[:]) != authMagic || n > maxToken {
		return 0, nil, errors.New("not a SASL authentication response")
	}
	token = make([]byte, n)
	_, err = io.ReadFull(r, token)
	return int32(binary.BigEndian.Uint32(h[8:])), token, err
}
