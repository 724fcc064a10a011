package server

import (
	"io"
	"sync/atomic"
	"time"
)

// reasonStalled ends a handshake so that its client can try another server.
const reasonStalled = "this server cannot reach a quorum, so the client should try another server"

// stallClock measures how long this server has waited for a quorum without any response. Unlike contact.silence it does
// not grow with latency: a slow ensemble that keeps responding is not stalled, however long a handshake queues.
type stallClock struct {
	sinceNs atomic.Int64 // Nanos() plus one at the first probe since the last response; 0: none
}

// probed records that a request which needs a quorum is outstanding.
func (c *stallClock) probed(now time.Duration) { c.sinceNs.CompareAndSwap(0, int64(now)+1) }

// reset records progress.
func (c *stallClock) reset() { c.sinceNs.Store(0) }

// exceeds reports whether the stall is longer than limit; 0 is no limit.
func (c *stallClock) exceeds(limit, now time.Duration) bool {
	since := c.sinceNs.Load()
	return limit != 0 && since != 0 && now-time.Duration(since-1) > limit
}

// handshakeStallLimit is the longest stall that a handshake waits out, given the session timeout that its client
// requested. A standalone server has no limit: its clients have no other server to try.
func handshakeStallLimit(cfg *Config, timeoutMs int32) time.Duration {
	if cfg.alone() {
		return 0
	}
	timeout := ms(cfg.grant(timeoutMs))
	return max(timeout/handshakeStallDivisor, min(minHandshakeStall, timeout*2/3))
}

// limitStall sets how long c's handshake waits for a quorum, and refuses it if the server has already waited longer.
func (c *conn) limitStall(timeoutMs int32) error {
	s := c.srv
	limit := handshakeStallLimit(&s.cfg, timeoutMs)
	if s.contact.stall.exceeds(limit, s.Age()) {
		s.stats.Rejected.Add(1)
		return c.refuse(reasonStalled)
	}
	if s.givesWay() {
		s.stats.Rejected.Add(1)
		return c.refuse(reasonGivesWay)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stallLimit = limit
	c.handshakeLimit += max(0, ms(s.cfg.grant(timeoutMs))-s.cfg.HandshakeTimeout)
	return nil
}

// awaitStep waits for a step of the handshake, and fails if the connection has ended meanwhile.
func (c *conn) awaitStep(b *barrier) error {
	err := b.awaitInHandshake(c)
	if err == nil && c.hasGivenUp() {
		return io.EOF
	}
	return err
}

// IsOutOfTouch says whether s refuses handshakes although it knows a leader, or would let go of any client that it
// admits: no quorum has responded lately, or no probe has succeeded.
func IsOutOfTouch(s *Server) bool {
	age := s.Age()
	return s.contact.stall.exceeds(handshakeStallLimit(&s.cfg, typicalSessionMs), age) ||
		(s.contact.open.Load() > 0 && s.contact.silence(age, 0) > s.patience(s.cfg.MaxSessionTimeoutMs)) ||
		age-time.Duration(s.contact.provedNs.Load()) > s.patience(typicalSessionMs)
}
