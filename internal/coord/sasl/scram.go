package sasl

import (
	"crypto/rand"
	"crypto/sha256"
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

// factorsOf derives a user's salt from its name. A server sends the salt before it can tell which of two passwords the
// client has, so both need the same.
func factorsOf(name string) scram.KeyFactors {
	salt := sha256.Sum256([]byte("gopherwood:" + name))
	return scram.KeyFactors{Salt: string(salt[:saltBytes]), Iters: minIterations}
}

// newVerifier makes what a server keeps of a SCRAM user. The password cannot be computed from it, nor can it be used to
// log in.
func newVerifier(name, password string) scram.StoredCredentials {
	v, err := scramClient("", password).GetStoredCredentialsWithError(factorsOf(name))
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
	d, nonce := &scramServer{}, rand.Text()
	for i := range d.conversations {
		server, _ := scram.SHA256.NewServer(func(name string) (scram.StoredCredentials, error) { // it never fails
			d.verifiers, d.known = m.users.scram(name)
			return d.verifiers[i%len(d.verifiers)], nil
		})
		d.conversations[i] = server.WithNonceGenerator(func() string { return nonce }).NewConversation()
	}
	return d
}

func (scramMechanism) Starts(token []byte) bool {
	s := string(token[:min(2, len(token))])
	return s == "n," || s == "y," || s == "p="
}

// scramServer is a Dialogue: client-first, server-first, client-final, server-final.
type scramServer struct {
	login
	conversations [maxPasswords]*scram.ServerConversation // the same one, for each password
	verifiers     []scram.StoredCredentials
	known         bool // the user exists
}

var (
	errBinding = errors.New("the client requires channel binding, which this server does not support")
	errAuthzid = errors.New("the client requested authorization as a different user")
)

// Step implements Dialogue. It does not pass on the library's errors, which quote the client's token.
func (d *scramServer) Step(token []byte) (answer []byte, user string, err error) {
	msg, c, which := string(token), d.conversations[0], 0
	if len(msg) > maxSCRAMBytes || !utf8.ValidString(msg) || strings.ContainsRune(msg, 0) {
		return nil, "", errMalformed
	}
	reply, err := c.Step(msg)
	if other, _ := d.conversations[1].Step(msg); !c.Valid() && d.conversations[1].Valid() {
		c, which, reply, err = d.conversations[1], 1, other, nil
	}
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
		d.used = Password{user, string(d.verifiers[which].StoredKey)}
	}
	return []byte(reply), user, nil
}
