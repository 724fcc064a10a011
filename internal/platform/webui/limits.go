package webui

import "time"

const (
	// livePause is the pause between two updates of an open page. Slow pages are updated less often, so that all streams
	// together take one of liveShare parts of a CPU.
	livePause = 2 * time.Second
	liveShare = 20
	// liveEcho is how often a stream sends a keepalive event, and liveStall how long a write to a browser may block.
	liveEcho  = 3 * time.Second
	liveStall = 15 * time.Second
)
