package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// A login precedes the hello of every connection, inside TLS if there is any:
//
//	dialling side                                   accepting side
//	greeting of loginVersion, empty  ─────────────►
//	                                 ◄───────────── answer
//	frame: loginGoesOn, token        ─────────────►
//	                                 ◄───────────── frame: loginGoesOn, loginDone or loginFailed, token
//	…
//
// Until it has succeeded, neither side tells the other anything about itself, or acts on what it is told.

// Login authenticates the connections between members.
type Login struct {
	Credentials Credentials
	// Dial: this server logs in on the connections that it dials.
	Dial bool
	// Required: connections that do not log in are refused.
	Required bool
}

// Credentials make the two sides of a mutual authentication. Any goroutine may use them.
type Credentials interface {
	// Initiate begins a login to a host. It may block until ctx ends.
	Initiate(ctx context.Context, host string) (Initiator, error)
	// Accept begins to check a login. members are the hosts of the other servers, as they are listed.
	Accept(members []string) Acceptor
}

// Initiator is the dialling side of one login.
type Initiator interface {
	// Step takes the other side's token, nil at first, and returns the next.
	Step(challenge []byte) (token []byte, err error)
	// Done reports whether the other side has proved its identity.
	Done() bool
	// Refused is called if the login fails, so that cached credentials are not used again.
	Refused()
}

// Acceptor is the accepting side of one login.
type Acceptor interface {
	// Step takes the other side's token and returns the answer. user is not empty once it is authenticated and authorized.
	Step(token []byte) (answer []byte, user string, err error)
}

// The first byte of a frame of a login.
const (
	loginGoesOn = iota
	loginDone
	loginFailed
)

func refuseLogin(format string, args ...any) *RefusedError {
	return &RefusedError{Refusal: RefusedLogin, Reason: fmt.Sprintf(format, args...)}
}

// logIn is the dialling side's login to the server that is listed at addr.
func (t *Transport) logIn(conn net.Conn, addr string) error {
	if t.cfg.Login == nil || !t.cfg.Login.Dial {
		return nil
	}
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(t.ctx, t.cfg.HandshakeTimeout)
	defer cancel()
	side, err := t.cfg.Login.Credentials.Initiate(ctx, host)
	if err != nil {
		return refuseLogin("this server cannot log in: %v", err)
	}
	if err := conn.SetDeadline(time.Now().Add(t.cfg.HandshakeTimeout)); err != nil {
		return err
	}
	if _, err := conn.Write(appendGreeting(loginVersion, nil)); err != nil {
		return err
	}
	if _, err := readAnswer(conn); err != nil {
		if _, refused := errors.AsType[*RefusedError](err); refused { // whatever it says, nothing has proved it
			return refuseLogin("it does not accept SASL logins; set quorum.auth.enableSasl on all servers before quorum.auth.learnerRequireSasl on any")
		}
		return explainAlert(err)
	}
	err = initiate(conn, side)
	if refusalOf(err) == RefusedLogin {
		side.Refused()
	}
	return err
}

func initiate(conn net.Conn, side Initiator) error {
	token, err := side.Step(nil)
	for step := 0; err == nil && step < maxLoginSteps; step++ {
		if err := writeLoginFrame(conn, loginGoesOn, token); err != nil {
			return err
		}
		status, challenge, failed := readLoginFrame(conn)
		switch {
		case failed != nil:
			return failed
		case status == loginFailed:
			return refuseLogin("it does not accept this server's SASL credentials; its log says why")
		case !side.Done():
			token, err = side.Step(challenge)
		}
		if status == loginDone && side.Done() {
			return nil
		}
	}
	return refuseLogin("it has not proved its identity: %v", cmp.Or(err, errLoginSteps))
}

var errLoginSteps = fmt.Errorf("the login takes more than %d steps", maxLoginSteps)

// receiveHello is readHello after the login that the connection may have to begin with. A *RefusedError with RefusedLogin
// has been answered.
func (t *Transport) receiveHello(conn net.Conn) (hello, error) {
	version, body, err := readGreeting(conn)
	switch login := t.cfg.Login; {
	case err != nil:
		return hello{}, err
	case version == loginVersion && login != nil:
		if err := t.checkLogin(conn); err != nil {
			return hello{}, err
		}
		return readHello(conn)
	case version == loginVersion:
		return hello{}, answerLogin(conn, refuseLogin("it logs in with SASL, which is not enabled here (quorum.auth.enableSasl)"))
	case login != nil && login.Required:
		h, _ := parseHello(version, body) // only for the log
		return h, answerLogin(conn, refuseLogin("servers must log in with SASL (quorum.auth.serverRequireSasl); set quorum.auth.learnerRequireSasl on the one that connects"))
	}
	return parseHello(version, body)
}

func answerLogin(conn net.Conn, refused *RefusedError) error {
	_, _ = conn.Write(appendAnswer(refused.Refusal, refused.Reason)) // who is refused may be gone
	return refused
}

func (t *Transport) checkLogin(conn net.Conn) error {
	if _, err := conn.Write(appendAnswer(0, "")); err != nil {
		return err
	}
	side := t.cfg.Login.Credentials.Accept(t.memberHosts())
	for range maxLoginSteps {
		_, token, err := readLoginFrame(conn)
		if err != nil {
			return err
		}
		answer, user, err := side.Step(token)
		switch {
		case err != nil:
			_ = writeLoginFrame(conn, loginFailed, nil) // who is refused may be gone
			return refuseLogin("its SASL login has failed: %v", err)
		case user != "":
			return writeLoginFrame(conn, loginDone, answer)
		}
		if err := writeLoginFrame(conn, loginGoesOn, answer); err != nil {
			return err
		}
	}
	return errLoginSteps
}

// memberHosts returns the hosts under which the other servers are listed.
func (t *Transport) memberHosts() (hosts []string) {
	for _, p := range *t.peers.Load() {
		hosts = append(hosts, p.hosts()...)
	}
	return hosts
}

func writeLoginFrame(conn net.Conn, status byte, token []byte) error {
	frame := append(append(make([]byte, frameHeaderBytes), status), token...)
	sealFrame(frame)
	_, err := conn.Write(frame)
	return err
}

func readLoginFrame(r io.Reader) (status byte, token []byte, err error) {
	body, err := readFrame(r, nil, maxLoginFrameBytes)
	if err != nil {
		return 0, nil, err
	}
	return body[0], body[1:], nil
}
