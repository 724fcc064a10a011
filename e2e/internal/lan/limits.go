package lan

import "time"

const (
	// mtu is the largest packet, in bytes, headers included.
	mtu = 1500
	// tunnelMTU is the largest packet that passes an MTU black hole.
	tunnelMTU = 1400
	// A sidecar connects from these ports, which lie below those of servers and other clients.
	firstSidecarPort, sidecarPorts = 1024, 8000
	// sidecarDialLimit is how long it tries to connect.
	sidecarDialLimit = 10 * time.Second
	// maxQueued bounds the packets that are under way for longer than no time; more are lost, as in a full router.
	maxQueued = 1 << 16
	// maxBacklog bounds how long a packet waits for a throttled link; beyond it packets are lost.
	maxBacklog = 2 * time.Second
)

// Of a Bridge.
const (
	bridgeNet       = "10.74.0."
	bridgeMTU       = 9000
	burstsPerSecond = 50
	hostQueueBytes  = 16 << 20 // a sender's TCP slows down before this is reached
	portQueueBytes  = 400_000  // at least, for the packets to a host; more are dropped
)
