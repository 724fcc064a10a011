package server

import (
	"sync"

	"gopherwood/internal/coord/wire"
)

// pools have what connections need for moments.
type pools struct {
	requests   sync.Pool // *request
	encoders   sync.Pool // *encoder
	outs       sync.Pool // *outBuffer
	scratches  sync.Pool // *scratchBuffer
	ins        sync.Pool // *readBuffer
	multiReads sync.Pool // *wire.MultiRequest
}

func (p *pools) init() {
	p.requests.New = func() any { return new(request) }
	p.encoders.New = func() any { return new(encoder) }
	p.outs.New = func() any { return new(outBuffer) }
	p.scratches.New = func() any { return new(scratchBuffer) }
	p.ins.New = func() any { return new(readBuffer) }
	p.multiReads.New = func() any { return new(wire.MultiRequest) }
}
