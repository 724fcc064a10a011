package main

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// A session sends one request at a time. Unlike package client, it sends nothing of its own accord, stays with its
// server, and can send setWatches.
type session struct {
	conn    net.Conn
	reader  *bufio.Reader
	request []byte
	frame   []byte
	xid     int32
	zxid    int64 // the highest seen
}

// openSession connects to a server, with TLS unless config is nil, and waits until it has applied all earlier writes.
func openSession(server string, config *tls.Config) (*session, error) {
	conn, err := dial(server, config)
	if err != nil {
		return nil, err
	}
	s := &session{conn: conn, reader: bufio.NewReader(conn)}
	if err := s.handshake(); err != nil {
		return nil, errors.Join(fmt.Errorf("opening a session at %s: %w", server, err), conn.Close())
	}
	return s, nil
}

func dial(server string, config *tls.Config) (net.Conn, error) {
	dialer := &net.Dialer{Timeout: sessionTimeout}
	if config == nil {
		return dialer.Dial("tcp", server)
	}
	return tls.DialWithDialer(dialer, "tcp", server, config)
}

func (s *session) handshake() error {
	connect := wire.ConnectRequest{TimeOut: int32(sessionTimeout.Milliseconds()), Passwd: make([]byte, 16)}
	if err := s.write(wire.AppendBuffer(nil, connect.Append(nil))); err != nil {
		return err
	}
	if _, err := s.readFrame(); err != nil {
		return err
	}
	return s.sync()
}

func (s *session) write(frame []byte) error {
	if err := s.conn.SetWriteDeadline(time.Now().Add(sessionTimeout)); err != nil {
		return err
	}
	_, err := s.conn.Write(frame)
	return err
}

// readFrame returns the next frame, which is valid until the next call.
func (s *session) readFrame() ([]byte, error) {
	if err := s.conn.SetReadDeadline(time.Now().Add(sessionTimeout)); err != nil {
		return nil, err
	}
	var header [wire.FrameHeaderSize]byte
	if _, err := io.ReadFull(s.reader, header[:]); err != nil {
		return nil, err
	}
	size := int(binary.BigEndian.Uint32(header[:]))
	if size > maxReplyBytes {
		return nil, fmt.Errorf("got a frame of %d bytes", size)
	}
	s.frame = slices.Grow(s.frame[:0], size)[:size]
	_, err := io.ReadFull(s.reader, s.frame)
	return s.frame, err
}

// receive reads a frame, which must have the given xid and no error, and passes its body to decode unless that is nil.
func (s *session) receive(xid int32, decode func(*wire.Decoder)) error {
	frame, err := s.readFrame()
	if err != nil {
		return err
	}
	d := wire.NewDecoder(frame)
	var header wire.ReplyHeader
	header.Decode(&d)
	if header.Xid != xid {
		return fmt.Errorf("got xid %d, want %d", header.Xid, xid)
	}
	if header.Err != zk.OK {
		return header.Err
	}
	s.zxid = max(s.zxid, header.Zxid)
	if decode != nil {
		decode(&d)
	}
	return d.Err()
}

// call sends a request and receives its reply. A watch event before the reply is an error.
func (s *session) call(op zk.OpCode, request wire.Record, decode func(*wire.Decoder)) error {
	xid := s.nextXid(op)
	s.request = wire.AppendRequest(s.request[:0], xid, op, request)
	err := s.write(s.request)
	if err == nil {
		err = s.receive(xid, decode)
	}
	if err != nil {
		return fmt.Errorf("%v: %w", op, err)
	}
	return nil
}

func (s *session) nextXid(op zk.OpCode) int32 {
	switch op {
	case zk.OpPing:
		return zk.XidPing
	case zk.OpSetWatches:
		return zk.XidSetWatches
	}
	s.xid++
	return s.xid
}

func (s *session) ping() error { return s.call(zk.OpPing, nil, nil) }

func (s *session) sync() error { return s.call(zk.OpSync, &wire.PathRequest{Path: zk.Root}, nil) }

// expectValue reads a znode, and fails unless it has the given value.
func (s *session) expectValue(path string, want []byte) error {
	var data []byte
	if err := s.call(zk.OpGetData, &wire.ReadRequest{Path: path}, func(d *wire.Decoder) { data = d.Buffer() }); err != nil {
		return err
	}
	if !bytes.Equal(data, want) {
		return fmt.Errorf("%s has the wrong value", path)
	}
	return nil
}

// multi runs a transaction.
func (s *session) multi(ops []wire.Op) error {
	var reply wire.MultiResponse
	if err := s.call(zk.OpMulti, &wire.MultiRequest{Ops: ops}, reply.Decode); err != nil {
		return err
	}
	for i, result := range reply.Results {
		if result.Err != zk.OK {
			return fmt.Errorf("%v %s: %w", ops[i].Type, ops[i].Path, result.Err)
		}
	}
	return nil
}

// close ends the session and its connection.
func (s *session) close() error {
	defer s.conn.Close()
	err := s.call(zk.OpCloseSession, nil, nil)
	if errors.Is(err, io.EOF) { // ZooKeeper may hang up before it has replied
		return nil
	}
	return err
}
