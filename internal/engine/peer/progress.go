package peer

import (
	"io"
	"time"
)

// progressReader tells of a long message that keeps arriving, at most once per progressEvery.
type progressReader struct {
	r    io.Reader
	tell func()
	last time.Time // of the message's start, or of the last tell
}

func (p *progressReader) Read(b []byte) (int, error) {
	n, err := p.r.Read(b)
	if now := time.Now(); n > 0 && now.Sub(p.last) >= progressEvery {
		p.last = now
		p.tell()
	}
	return n, err
}
