package server

import (
	"bytes"
	"time"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/engine/replica"
)

// A write whose request is longer than Config.MaxEntry goes through the log in pieces, and is applied as one write when
// the last one is (internal/coord/state/tree/piece.go). Few pieces are under way at a time, so that those of other clients find
// room between them, and one such write at a time, so that all servers together hold no more than one for each of them.
// Its waiter is that of the last piece: order, reply and events are those of any write.

// writeLong is write for a request that does not fit one entry.
func (r *run) writeLong(h *wire.RequestHeader, body []byte) error {
	c, s := r.c, r.c.srv
	r.release()
	r.lastBody = bytes.Clone(r.lastBody) // the inbox is given up or read into meanwhile
	if !s.long.Enter((*admittee)(c)) {
		return errEnded
	}
	defer s.long.Leave()
	defer func() { r.enc = nil }() // it is not kept for the next request, nor is the memory that it holds on to
	return r.propose(h, body, r.proposePieces)
}

// proposePieces proposes the bytes of a command in pieces; q waits for the last one. An error, or the end of the
// connection, leaves a write that never becomes whole: nothing that the client has sent after it is proposed either.
func (r *run) proposePieces(data []byte, q replica.Waiter) error {
	c := r.c
	if c.in.pos == c.in.end { // the request was all that had been read: its memory goes while the command is under way
		c.in.release(c.srv)
		c.in.pos, c.in.end = 0, 0
	}
	var buf []byte
	polledNs := r.startNs
	underWay := &admission.Turnstile{Limit: maxPieces}
	pieceDone := replica.WaiterFunc(func(any, error) { underWay.Leave() }) // what became of it shows at the last one
	for at := 0; at < len(data); {
		piece := data[at:min(at+c.srv.cfg.PieceBytes, len(data))]
		cmd := tree.Command{Kind: tree.KindPiece, Session: c.session, Local: c.local, Size: uint64(len(data)), Offset: uint64(at), Data: piece}
		buf = cmd.Append(buf[:0])
		w := q
		if at += len(piece); at < len(data) {
			if !underWay.Enter((*admittee)(c)) || c.isDead() {
				return errEnded
			}
			w = pieceDone
		}
		if err := c.srv.rep.Propose(buf, w); err != nil {
			return err
		}
		if at < len(data) && time.Duration(c.srv.Nanos()-polledNs) >= pingPollEvery {
			r.pollPing()
			polledNs = c.srv.Nanos()
		}
	}
	return nil
}

// maxPieces bounds the pieces of one write that are under way: the origin stream has room for far more, which other
// clients' writes need.
const maxPieces = 4
