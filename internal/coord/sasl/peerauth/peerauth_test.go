package peerauth

import (
	"fmt"
	"strings"
	"testing"

	"gopherwood/internal/coord/sasl"
	"gopherwood/internal/coord/sasl/krb5"
)

// trusting is a mechanism of that name which takes a token for the authenticated user.
type trusting string

func (m trusting) Name() string         { return string(m) }
func (trusting) Starts([]byte) bool     { return true }
func (m trusting) Start() sasl.Dialogue { return m }
func (trusting) Step(token []byte) ([]byte, string, error) {
	return []byte("proof"), string(token), nil
}

func TestWhoIsAuthorized(t *testing.T) {
	for _, c := range []struct {
		mechanism, user string
		admitted        bool
	}{
		{krb5.Name, "zookeeper/member.example@R", true},
		{krb5.Name, "zkquorum/MEMBER.example.@R", true},
		{krb5.Name, "zookeeper/listed.example@R", true},
		{krb5.Name, "zookeeper/other.example@R", false},
		{krb5.Name, "zookeeper/member@R", false},
		{krb5.Name, "member.example@R", false},
		{krb5.Name, "alice@member.example", false},
		{krb5.Name, "zookeeper/member.example/admin@R", false},
		{"SCRAM-SHA-256", "quorum", true},
	} {
		var credentials Credentials
		credentials.Set(&Secrets{Mechanisms: []sasl.Mechanism{trusting(c.mechanism)}, Hosts: []string{"Listed.example."}})
		answer, user, err := credentials.Accept([]string{"Member.example."}).Step([]byte(c.user))
		if c.admitted && (user != c.user || err != nil) ||
			!c.admitted && (user != "" || answer != nil || !strings.Contains(fmt.Sprint(err), "with a host from the server list")) {
			t.Errorf("%s: %q, %q, %v", c.user, answer, user, err)
		}
	}
}
