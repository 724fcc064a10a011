package peer

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/platform/certs/certtest"
)

// NewPasswords returns peerauth's credentials, and a function that sets the password to log in with and the one to accept.
// The external test package supplies it, because peerauth imports this package.
var NewPasswords func(*testing.T) (c Credentials, set func(own, accepted string))

type option = func(*Config, *recorder)

func options(all ...option) option {
	return func(c *Config, r *recorder) {
		for _, o := range all {
			o(c, r)
		}
	}
}

func passwords(t *testing.T, own, accepted string) Credentials {
	c, set := NewPasswords(t)
	set(own, accepted)
	return c
}

// The stages of ZooKeeper's procedure for enabling quorum.auth.
const (
	stageOff = iota
	stageEnabled
	stageLearnerRequires
	stageServerRequires
)

func atStage(stage int, c Credentials) option {
	return func(cfg *Config, _ *recorder) {
		if stage != stageOff {
			cfg.Login = &Login{Credentials: c, Dial: stage >= stageLearnerRequires, Required: stage == stageServerRequires}
		}
	}
}

// dialOnce starts server 1, and returns how its first attempt to connect to server 2 ends.
func dialOnce(t *testing.T, addr string, o option) (*rig, error) {
	t.Helper()
	outcome := make(chan error, 1)
	a := start(t, 1, options(o, func(c *Config, _ *recorder) {
		c.Dialled = func(_ uint16, err error) {
			select {
			case outcome <- err:
			default:
			}
		}
	}))
	a.SetPeers(map[uint16]string{2: addr})
	return a, receive(t, outcome, "outcome")
}

func sendEmptySnapshot(t *testing.T, from *rig) error {
	return from.SendSnapshot(testContext(t), 2, SnapshotHeader{From: id1, To: id2, Index: 1, Term: 1}, bytes.NewReader(nil), 0, 0)
}

func withAndWithoutTLS(t *testing.T, test func(t *testing.T, transport option)) {
	ca := certtest.NewAuthority(t, "CA")
	t.Run("plaintext", func(t *testing.T) { test(t, options()) })
	t.Run("TLS", func(t *testing.T) { test(t, withTLS(t, ca, ca, nil, nil)) })
}

// Servers that are at most one stage apart connect in both directions.
func TestLoginStages(t *testing.T) {
	const disabled, required = "set quorum.auth.enableSasl on all servers", "set quorum.auth.learnerRequireSasl on the one that connects"
	refusals := [4][4]string{ // by the stages of the dialling and the accepting side
		stageOff:             {stageServerRequires: required},
		stageEnabled:         {stageServerRequires: required},
		stageLearnerRequires: {stageOff: disabled},
		stageServerRequires:  {stageOff: disabled},
	}
	c := passwords(t, "sesame", "sesame")
	withAndWithoutTLS(t, func(t *testing.T, transport option) {
		for from, row := range refusals {
			for to, want := range row {
				t.Run(fmt.Sprint(from, " to ", to), func(t *testing.T) {
					snapshots := make(chan stored, 1)
					b := start(t, 2, options(transport, atStage(to, c), store(snapshots)))
					a, err := dialOnce(t, b.addr(), options(transport, atStage(from, c)))
					for what, err := range map[string]error{"messages": err, "snapshot": sendEmptySnapshot(t, a)} {
						if want == "" && err != nil || want != "" && (refusalOf(err) != RefusedLogin || !strings.Contains(err.Error(), want)) {
							t.Fatalf("%s: %v, want %q", what, err, want)
						}
					}
					if want != "" {
						if len(b.events)+len(snapshots) > 0 {
							t.Error("the refused server has reached the handler")
						}
						return
					}
					receive(t, snapshots, "snapshot")
					guarded.Until(t, "an urgent connection", (*a.peers.Load())[2].urgent.connected)
					a.Send(2, datagram("urgent"))
					a.Send(2, &Message{Kind: KindJoin, From: id1, To: id2})
					receive(t, b.messages, "message")
					receive(t, b.messages, "second message")
				})
			}
		}
	})
}

// That a server has logged in on one connection admits no other connection in its name.
func TestEveryConnectionNeedsTheLogin(t *testing.T) {
	required := atStage(stageServerRequires, passwords(t, "sesame", "sesame"))
	a, b := start(t, 1, required), start(t, 2, required)
	link(t, a, b)
	b.wantEvents(t, "up "+who(1, a.cfg.RaftID))
	for _, p := range []purpose{purposeMessages, purposeUrgent, purposeSnapshot} {
		h := hello{purpose: p, from: 1, to: 2, identity: *a.own.Load(), instance: rawInstance}
		if err := greet(dialRaw(t, b.addr()), h, guard); refusalOf(err) != RefusedLogin {
			t.Errorf("%v: %v", p, err)
		}
	}
	if len(b.events) > 0 {
		t.Errorf("the connection that has logged in is disturbed: %s", <-b.events)
	}
}

func TestWrongPassword(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, transport option) {
		right := options(transport, atStage(stageServerRequires, passwords(t, "sesame", "sesame")))
		for name, c := range map[string]struct{ dialling, accepting option }{
			"of the dialling side":       {options(transport, atStage(stageServerRequires, passwords(t, "barley", "sesame"))), right},
			"of the accepting side":      {right, options(transport, atStage(stageServerRequires, passwords(t, "sesame", "barley")))},
			"where none is required yet": {right, options(transport, atStage(stageEnabled, passwords(t, "sesame", "barley")))},
		} {
			t.Run(name, func(t *testing.T) {
				b := start(t, 2, c.accepting)
				a, err := dialOnce(t, b.addr(), c.dialling)
				for _, err := range []error{err, sendEmptySnapshot(t, a)} {
					if refusalOf(err) != RefusedLogin || !strings.Contains(err.Error(), "does not accept this server's SASL credentials") {
						t.Errorf("outcome: %v", err)
					}
				}
				b.log.wantLine(t, "its SASL login has failed", "a wrong password")
				if log := a.log.String() + b.log.String(); len(b.events) > 0 || strings.Contains(log, "sesame") || strings.Contains(log, "barley") {
					t.Errorf("%d events; the logs:\n%s", len(b.events), log)
				}
			})
		}
	})
}

// impostor admits every login at a step, without knowing the password.
type impostor struct {
	Credentials
	atStep int
	proof  string
}

func (i impostor) Accept(members []string) Acceptor {
	return &impostorLogin{i, i.Credentials.Accept(members)}
}

type impostorLogin struct {
	impostor
	honest Acceptor
}

func (l *impostorLogin) Step(token []byte) ([]byte, string, error) {
	if l.atStep--; l.atStep > 0 {
		return l.honest.Step(token)
	}
	return []byte(l.proof), "quorum", nil
}

func TestServerMustProveItsIdentity(t *testing.T) {
	other := passwords(t, "barley", "barley")
	withAndWithoutTLS(t, func(t *testing.T, transport option) {
		for _, i := range []impostor{{other, 1, ""}, {other, 2, ""}, {other, 2, "v=AAAA"}} {
			b := start(t, 2, options(transport, atStage(stageServerRequires, i)))
			_, err := dialOnce(t, b.addr(), options(transport, atStage(stageServerRequires, passwords(t, "sesame", "sesame"))))
			if refusalOf(err) != RefusedLogin || !strings.Contains(err.Error(), "has not proved its identity") || len(b.events) > 0 {
				t.Errorf("%q at step %d: %v, %d events", i.proof, i.atStep, err, len(b.events))
			}
		}
	})
}

func TestRefusedCallerLearnsNothing(t *testing.T) {
	h := appendHello(hello{purpose: purposeMessages, from: 1, to: 2, identity: identity{id1, 0xc2}, instance: rawInstance, member: true, lineage: "ours"})
	for name, c := range map[string]struct {
		talk  func(net.Conn)
		heard bool
	}{
		"no login":                   {talk: func(net.Conn) {}},
		"a hello in place of tokens": {talk: func(c net.Conn) { c.Write(appendGreeting(loginVersion, nil)) }},
		"an empty frame": {talk: func(c net.Conn) {
			frame := make([]byte, frameHeaderBytes)
			sealFrame(frame)
			c.Write(append(appendGreeting(loginVersion, nil), frame...))
		}},
		"a login that is said to be done": {talk: func(c net.Conn) {
			c.Write(appendGreeting(loginVersion, nil))
			writeLoginFrame(c, loginDone, []byte("n,,n=quorum,r=0123456789abcdefghijklmn"))
		}},
		"a wrong password":   {talk: logInWith(t, "barley")},
		"the right password": {talk: logInWith(t, "sesame"), heard: true},
	} {
		t.Run(name, func(t *testing.T) {
			callers := make(chan Caller, 1)
			b := start(t, 2, options(atStage(stageServerRequires, passwords(t, "sesame", "sesame")), func(c *Config, _ *recorder) {
				c.Service, c.Lineage = Service{"replica", "payments"}, theirLineage
				c.Foreign = func(c Caller, _ *RefusedError) { callers <- c }
			}))
			conn := dialRaw(t, b.addr())
			c.talk(conn)
			conn.Write(h)
			conn.(*net.TCPConn).CloseWrite()
			answer := wantClosed(t, conn)
			for _, secret := range []string{theirLineage(), "payments", "ensemble c1"} {
				if bytes.Contains(answer, []byte(secret)) != c.heard {
					t.Errorf("%q in the answer %q: want %t", secret, answer, c.heard)
				}
			}
			if reached := len(callers) > 0; reached != c.heard {
				t.Errorf("Foreign was called: %t", reached)
			}
		})
	}
}

// logInWith ignores the outcome of the login.
func logInWith(t *testing.T, password string) func(net.Conn) {
	side, err := passwords(t, password, password).Initiate(t.Context(), "127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	return func(conn net.Conn) {
		conn.Write(appendGreeting(loginVersion, nil))
		readAnswer(conn)
		initiate(conn, side)
	}
}

// RefusedReplaced would stop the server that believes it.
func TestForgedRefusalHasNoEffect(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	received := make(chan []byte, 1)
	go func() {
		defer close(received)
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		conn.SetDeadline(time.Now().Add(guard))
		conn.Write(appendExtendedAnswer(&RefusedError{RefusedReplaced, "forged"}, offer{lineage: "forged"}))
		var all bytes.Buffer
		all.ReadFrom(conn)
		received <- all.Bytes()
	}()
	_, err = dialOnce(t, listener.Addr().String(), options(atStage(stageLearnerRequires, passwords(t, "sesame", "sesame")), func(c *Config, _ *recorder) {
		c.Lineage = func() string { return "ours" }
		c.Offered = func(_ uint16, lineage string) { t.Errorf("the lineage %q was offered", lineage) }
	}))
	if refusalOf(err) != RefusedLogin || strings.Contains(err.Error(), "forged") {
		t.Errorf("outcome: %v", err)
	}
	if got := receive(t, received, "end of the connection"); !bytes.Equal(got, appendGreeting(loginVersion, nil)) {
		t.Errorf("it was sent %q", got)
	}
}

func TestReplacedSecretsApplyToTheNextLogin(t *testing.T) {
	dialling, setDialling := NewPasswords(t)
	accepting, setAccepting := NewPasswords(t)
	setDialling("old", "old")
	setAccepting("old", "old")
	a, b := start(t, 1, atStage(stageServerRequires, dialling)), start(t, 2, options(atStage(stageServerRequires, accepting), store(make(chan stored, 1))))
	link(t, a, b)
	setAccepting("new", "new")
	if err := sendEmptySnapshot(t, a); refusalOf(err) != RefusedLogin || !a.Connected(2) {
		t.Errorf("with the old password: %v; still connected: %t", err, a.Connected(2))
	}
	setDialling("new", "new")
	if err := sendEmptySnapshot(t, a); err != nil {
		t.Errorf("with the new password: %v", err)
	}
}

func TestMemberHosts(t *testing.T) {
	a := start(t, 1, func(c *Config, _ *recorder) {
		c.Dial = func(context.Context, string) (net.Conn, error) { return nil, net.ErrClosed }
	})
	a.SetPeers(map[uint16]string{2: "Zoo2.example.:2888", 3: ":2888"})
	a.SetAlternates(map[uint16][]string{2: {"moved.example:2888"}})
	for host, want := range map[string]bool{"Zoo2.example.": true, "moved.example": true, "zoo2": false, "": false} {
		if got := slices.Contains(a.memberHosts(), host); got != want {
			t.Errorf("%q: %t", host, got)
		}
	}
}
