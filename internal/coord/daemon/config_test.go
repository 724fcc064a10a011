package daemon

import (
	"testing"

	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/member"
)

// A leader waits for the members' client addresses before a new ensemble serves. It must not wait if there are none.
func TestNoWaitForAbsentClientAddresses(t *testing.T) {
	for _, tc := range []struct {
		name      string
		advertise string
		plainPort int
		want      bool
	}{
		{"a plaintext port", "", 2181, false},
		{"a TLS port only", "", 0, true},
		{"a TLS port only, and an advertised address", "x:1", 0, false},
		{"advertise none", AdvertiseNone, 2181, true},
	} {
		c := Config{Clients: ClientConfig{Advertise: tc.advertise}}
		c.Server = server.Config{ID: 1, Members: []member.Line{
			{ID: 1, Host: "a", PeerPort: 2888}, {ID: 2, Host: "b", PeerPort: 2888},
		}}
		if got := c.serverConfig(tc.plainPort).NoClientAddr; got != tc.want {
			t.Errorf("%s: NoClientAddr is %v, want %v", tc.name, got, tc.want)
		}
	}
}
