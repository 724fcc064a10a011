package ark_test

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/vfs"
)

// tap is the network of one client of a memoryCluster. It counts the requests, and may interfere with them.
type tap struct {
	level  uint16            // if not 0, the client is told that the cluster has this feature level
	before func(wire.Kind)   // if not nil, is called before a request is passed on
	query  func(*wire.Query) // if not nil, may change a query
	silent sync.Map          // addresses to which requests are lost

	mu   sync.Mutex
	sent map[wire.Kind]map[string]int // by address
}

// tapped connects a client with the default timeout.
func (m *memoryCluster) tapped(tp *tap) *ark.Client {
	m.Helper()
	c, err := dialAsRoot(m.ctx, ark.Config{Servers: m.Addrs(), Dial: func(ctx context.Context, addr string) (net.Conn, error) {
		server, err := m.connect(ctx, addr)
		if err != nil {
			return nil, err
		}
		here, there := net.Pipe()
		go tp.run(addr, there, server)
		return here, nil
	}})
	m.must(err)
	m.Cleanup(func() { c.Close() })
	return c
}

// take returns the number of requests of each kind to each address, since the last call.
func (tp *tap) take() map[wire.Kind]map[string]int {
	tp.mu.Lock()
	defer tp.mu.Unlock()
	sent := tp.sent
	tp.sent = nil
	return sent
}

func total(byAddress map[string]int) (n int) {
	for _, k := range byAddress {
		n += k
	}
	return n
}

func (tp *tap) count(k wire.Kind, addr string) {
	tp.mu.Lock()
	defer tp.mu.Unlock()
	if tp.sent == nil {
		tp.sent = make(map[wire.Kind]map[string]int)
	}
	if tp.sent[k] == nil {
		tp.sent[k] = make(map[string]int)
	}
	tp.sent[k][addr]++
}

func (tp *tap) run(addr string, client, server net.Conn) {
	const preambleBytes, response = 4, 1
	var watches sync.Map // numbers of requests
	_, _ = io.CopyN(server, client, preambleBytes)
	go relay(client, server, func(k wire.Kind, number uint64, record []byte) ([]byte, bool) {
		var f topology.Cluster
		if _, ok := watches.Load(number); ok && k == response && tp.level != 0 && codec.Decode(record, &f) == nil {
			f.Level = tp.level
			record = codec.Append(nil, &f)
		}
		return record, true
	})
	relay(server, client, func(k wire.Kind, number uint64, record []byte) ([]byte, bool) {
		if tp.count(k, addr); k == wire.KindWatch {
			watches.Store(number, true)
		}
		if tp.before != nil {
			tp.before(k)
		}
		if q := new(wire.Query); tp.query != nil && k == wire.KindQuery && codec.Decode(record, q) == nil {
			tp.query(q)
			record = codec.Append(nil, q)
		}
		_, silent := tp.silent.Load(addr)
		return record, !silent
	})
}

// relay copies frames until a connection ends. filter may change a record, or drop its frame.
func relay(to, from net.Conn, filter func(k wire.Kind, number uint64, record []byte) ([]byte, bool)) {
	defer to.Close()
	defer from.Close()
	for lengths := make([]byte, 8); ; {
		if _, err := io.ReadFull(from, lengths); err != nil {
			return
		}
		head := binary.LittleEndian.Uint32(lengths)
		b := make([]byte, head+binary.LittleEndian.Uint32(lengths[4:]))
		if _, err := io.ReadFull(from, b); err != nil {
			return
		}
		number, n := binary.Uvarint(b[1:])
		record, pass := filter(wire.Kind(b[0]), number, b[1+n:head])
		if !pass {
			continue
		}
		binary.LittleEndian.PutUint32(lengths, uint32(1+n+len(record)))
		for _, part := range [][]byte{lengths, b[:1+n], record, b[head:]} {
			if len(part) == 0 {
				continue
			}
			if _, err := to.Write(part); err != nil {
				return
			}
		}
	}
}

// seekingDisk reads blocks one at a time, like a spinning disk.
type seekingDisk struct {
	vfs.FS
	seekTime atomic.Int64
	hung     atomic.Bool

	mu        sync.Mutex
	busyUntil time.Time
}

func (d *seekingDisk) OpenLog(name string, create bool) (vfs.File, bool, error) {
	f, direct, err := d.FS.OpenLog(name, create)
	if err == nil && strings.Contains(name, "/blocks/") {
		f = seekingFile{f, d}
	}
	return f, direct, err
}

type seekingFile struct {
	vfs.File
	d *seekingDisk
}

func (f seekingFile) ReadAt(b []byte, off int64) (int, error) {
	for f.d.hung.Load() {
		time.Sleep(time.Second)
	}
	f.d.mu.Lock()
	wait := max(0, time.Until(f.d.busyUntil)) + time.Duration(f.d.seekTime.Load())
	f.d.busyUntil = time.Now().Add(wait)
	f.d.mu.Unlock()
	time.Sleep(wait)
	return f.File.ReadAt(b, off)
}
