package client

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"slices"
	"time"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// converse runs a connection until it is lost: the reader here, the writer beside it. The error says why it was lost,
// or ends the client.
func (c *Client) converse(cn *conn) error {
	stop := context.AfterFunc(c.life, func() { _ = cn.Close() })
	defer stop()
	wrote := make(chan error, 1)
	go func() {
		err := c.writeLoop(cn)
		_ = cn.Close() // the reader must notice
		wrote <- err
	}()
	err := c.readLoop(cn)
	_ = cn.Close()
	close(cn.gone)
	if werr := <-wrote; werr != nil && errors.Is(err, net.ErrClosed) {
		err = werr
	}
	if c.life.Err() != nil {
		return ErrClosed
	}
	return err
}

// writeLoop sends the prologue, then what is queued, many requests with one system call, and a ping after a third of
// the timeout in which nothing was sent. It ends with the reader, or with an error of the connection.
func (c *Client) writeLoop(cn *conn) error {
	buf := cn.prologue
	cn.prologue = nil
	idle := time.NewTimer(cn.timeout / 3)
	defer idle.Stop()
	for {
		buf = c.takeBatch(buf)
		if len(buf) > 0 {
			if err := cn.SetWriteDeadline(time.Now().Add(cn.timeout)); err != nil {
				return err
			}
			if _, err := cn.Write(buf); err != nil {
				return err
			}
			idle.Reset(cn.timeout / 3)
			if buf = buf[:0]; cap(buf) > 2*sendBatchBytes {
				buf = nil
			}
			continue
		}
		select {
		case <-c.wake:
		case <-idle.C:
			buf = wire.AppendRequest(buf, zk.XidPing, zk.OpPing, nil)
		case <-cn.gone:
			return nil
		}
	}
}

// takeBatch moves requests from the queue to those that wait for an answer, and appends their frames to b. One that the
// server may be too old for waits until that is known, and all behind it do.
func (c *Client) takeBatch(b []byte) []byte {
	var refused []*call
	defer func() {
		for _, k := range refused {
			c.finish(k, errOldServer, false)
		}
	}()
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(b) < sendBatchBytes {
		k := c.queue.peek()
		if k == nil {
			break
		}
		if c.age != ageNew && isNew(k.op) {
			if c.age == ageAsked {
				break
			}
			if c.age == ageOld {
				k.state = callFinished
				refused = append(refused, c.queue.pop())
				continue
			}
			k = c.askAgeLocked()
		} else {
			c.queue.pop()
		}
		k.state = callSent
		k.sends++
		if k.op == zk.OpAuth {
			k.setXid(zk.XidAuth)
			c.auths.push(k)
		} else {
			c.xid = nextXid(c.xid)
			k.setXid(c.xid)
			c.sent.push(k)
		}
		b = append(b, k.frame...)
	}
	return b
}

// nextXid counts up and leaves out the negative numbers, which have meanings of their own.
func nextXid(xid int32) int32 { return xid%math.MaxInt32 + 1 }

// readLoop handles frames in their order until the connection fails or is silent for two thirds of the timeout.
func (c *Client) readLoop(cn *conn) error {
	r := bufio.NewReaderSize(cn, readBufferBytes)
	for {
		if err := cn.SetReadDeadline(time.Now().Add(cn.timeout * 2 / 3)); err != nil {
			return err
		}
		frame, err := readFrame(r, c.opts.MaxReplyBytes)
		if err != nil {
			return err
		}
		d := wire.NewDecoder(frame)
		var h wire.ReplyHeader
		h.Decode(&d)
		if d.Err() != nil {
			return d.Err()
		}
		cn.heard = true
		body := frame[d.Offset():]
		switch h.Xid {
		case zk.XidPing:
		case zk.XidNotification:
			err = c.notified(&h, body)
		case zk.XidAuth:
			err = c.authenticated(cn, h.Err)
		case zk.XidSetWatches:
			err = c.rearmed(cn, h.Err)
		default:
			err = c.replied(&h, body)
		}
		if err != nil {
			return err
		}
	}
}

// readFrame reads one frame into memory of its own. Its errors are the reader's: io.EOF only between frames.
func readFrame(r io.Reader, limit int) ([]byte, error) {
	var head [wire.FrameHeaderSize]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}
	n := int(int32(binary.BigEndian.Uint32(head[:])))
	if n < 0 || n > limit {
		return nil, &wire.LengthError{Length: n, Max: limit}
	}
	frame := make([]byte, 0, min(n, replyStepBytes))
	for len(frame) < n {
		have := len(frame)
		step := min(n-have, max(have, replyStepBytes))
		frame = slices.Grow(frame, step)[:have+step]
		if _, err := io.ReadFull(r, frame[have:]); err != nil {
			if err == io.EOF {
				err = io.ErrUnexpectedEOF
			}
			return nil, err
		}
	}
	return frame, nil
}

// replied finishes the oldest call. Answers come in the order of requests, so any other xid is a broken server.
func (c *Client) replied(h *wire.ReplyHeader, body []byte) error {
	c.mu.Lock()
	k := c.sent.peek()
	if k == nil || k.xid != h.Xid {
		c.mu.Unlock()
		return fmt.Errorf("client: the server sent a reply with xid %d, which matches no pending request", h.Xid)
	}
	c.sent.pop()
	c.lastZxid = max(c.lastZxid, h.Zxid)
	if k.asksAge {
		c.learnAgeLocked(h.Err)
		c.kick()
	}
	if k.watch != nil && !k.abandoned {
		c.watches.register(k.watch, h.Err)
	}
	if k.remove != 0 && h.Err == zk.OK {
		c.watches.end(k.fullPath, k.remove, ErrWatchRemoved)
	}
	k.state, k.body = callFinished, body
	c.mu.Unlock()
	c.finish(k, h.Err.Err(), false)
	if k.op == zk.OpCloseSession && h.Err == zk.OK {
		return ErrClosed
	}
	return nil
}

// authenticated takes the answer to the oldest identity offered. One that the client had proved before and that is
// refused now ends the client: it would go on with other rights than its user believes.
func (c *Client) authenticated(cn *conn, code zk.Code) error {
	c.mu.Lock()
	k := c.auths.pop()
	if k == nil {
		c.mu.Unlock()
		return errors.New("client: the server sent an unsolicited authentication reply")
	}
	k.state = callFinished
	if code == zk.OK && !slices.ContainsFunc(c.auth, k.auth.equal) {
		c.auth = append(c.auth, k.auth)
	}
	c.mu.Unlock()
	if k.internal { // it is of the prologue
		if code != zk.OK {
			return fmt.Errorf("scheme %s: %w", k.auth.Scheme, zk.ErrAuthFailed)
		}
		if cn.proving--; cn.proving == 0 {
			c.becomeReady()
		}
		return nil
	}
	c.finish(k, code.Err(), false)
	return nil
}

// notified hands a watch event to the watches that it is for.
func (c *Client) notified(h *wire.ReplyHeader, body []byte) error {
	var e wire.WatcherEvent
	if err := wire.Decode(body, &e); err != nil {
		return err
	}
	if e.Type == zk.EventNone { // the server's view of the connection, which the client knows better
		return nil
	}
	ev := Event{Type: e.Type, Path: c.local(e.Path), Zxid: max(h.Zxid, 0)}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.watches.fire(e.Path, ev)
	return nil
}

// rearmed takes the answer to a setWatches request of the prologue. After the last, persistent watches are told that
// they may have missed something.
func (c *Client) rearmed(cn *conn, code zk.Code) error {
	if code != zk.OK {
		return fmt.Errorf("client: the server rejected the watches restored from the lost connection: %w", code)
	}
	if cn.rearming--; cn.rearming != 0 {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.watches.tellPersistent()
	return nil
}
