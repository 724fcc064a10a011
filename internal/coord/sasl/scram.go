package sasl

import (
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/xdg-go/scram"
)

const nameSCRAM = "SCRAM-SHA-256"

// scramClient takes a name and a password as they are: SASLprep would not match the verifiers that are stored.
func scramClient(name, password string) *scram.Client {
	c, _ := scram.SHA256.NewClientUnprepped(name, password, "") // it never returns an error
	return c.WithMinIterations(minIterations)
}

// newVerifier makes what a server keeps of a SCRAM user, with a random salt. The password cannot be computed from it,
// nor can it be used to log in.
func newVerifier(password string) scram.StoredCredentials {
	salt := make([]byte, 16)
	_, _ = rand.Read(salt) // crypto/rand never returns an error
	factors := scram.KeyFactors{Salt: string(salt), Iters: minIterations}
	v, err := scramClient("", password).GetStoredCredentialsWithError(factors)
	if err != nil {
		panic(fmt.Sprintf("sasl: deriving SCRAM's keys: %v", err)) // lengths that the bounds exclude
	}
	return v
}

// SCRAM is the mechanism SCRAM-SHA-256 for users, without channel binding.
func SCRAM(users *Users) Mechanism { return scramMechanism{users} }

type scramMechanism struct{ users *Users }

func (scramMechanism) Name() string { return nameSCRAM }

func (m scramMechanism) Start() Dialogue {
	d := &scramServer{}
	server, _ := scram.SHA256.NewServer(func(name string) (v scram.StoredCredentials, err error) { // it never fails
		v, d.known = m.users.scram(name)
		return v, nil
	})
	d.conversation = server.NewConversation()
	return d
}

func (scramMechanism) Starts(token []byte) bool {
	s := string(token[:min(2, len(token))])
	return s == "n," || s == "y," || s == "p="
}

// scramServer is a Dialogue: client-first, server-first, client-final, server-final.
type scramServer struct {
	conversation *scram.ServerConversation
	known        bool // the user exists
}

var (
	errBinding = errors.New("the client requires channel binding, which this server does not support")
	errAuthzid = errors.New("the client requested authorization as a different user")
)

// Step implements Dialogue. It does not pass on the library's errors, which quote the client's token.
func (d *scramServer) Step(token []byte) (answer []byte, user string, err error) {
	msg, c := string(token), d.conversation
	if len(msg) > maxSCRAMBytes || !utf8.ValidString(msg) || strings.ContainsRune(msg, 0) {
		return nil, "", errMalformed
	}
	reply, err := c.Step(msg)
	switch {
	case strings.HasPrefix(msg, "p="):
		return nil, "", errBinding
	case reply == scram.ErrInvalidProof, c.Valid() && !d.known:
		return nil, "", ErrRefused
	case err != nil, c.Username() == "", len(c.Username()) > maxNameBytes, strings.HasSuffix(msg, ",r="):
		return nil, "", errMalformed
	case c.AuthzID() != "" && c.AuthzID() != c.Username():
		return nil, "", errAuthzid
	case c.Valid():
		user = c.Username()
	}
	return []byte(reply), user, nil
}
