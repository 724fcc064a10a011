package peer_test

import (
	"testing"

	"gopherwood/internal/coord/sasl"
	"gopherwood/internal/coord/sasl/peerauth"
	"gopherwood/internal/engine/peer"
)

func init() {
	peer.NewPasswords = func(t *testing.T) (peer.Credentials, func(own, accepted string)) {
		c := &peerauth.Credentials{}
		return c, func(own, accepted string) {
			users := sasl.NewUsers()
			if err := users.SetPassword("quorum", accepted); err != nil {
				t.Fatal(err)
			}
			c.Set(&peerauth.Secrets{User: "quorum", Password: own, Mechanisms: []sasl.Mechanism{sasl.SCRAM(users)}})
		}
	}
}
