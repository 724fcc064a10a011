package wire

import (
	"net"
	"slices"
	"sync"

	"gopherwood/internal/platform/buffer"
	"gopherwood/internal/platform/sock"
)

// records is the connection beneath TLS. It reads and writes many records with one system call, where crypto/tls would
// make one for each 16 KiB. It has buffers only while large data are in transit.
type records struct {
	net.Conn

	// Owned by the reader.
	streams bool   // the last read has filled its buffer, so more has probably arrived
	in      []byte // from package buffer
	unread  []byte // the end of in

	mu       sync.Mutex // the reader writes too: alerts and key updates
	gathered []byte     // nil: records are written at once
}

func newRecords(c net.Conn) *records { return &records{Conn: sock.Wrap(c)} }

func (r *records) Read(b []byte) (n int, err error) {
	if r.in == nil && !r.streams {
		n, err = r.Conn.Read(b)
		r.streams = n == len(b)
		return n, err
	}
	if r.in == nil {
		r.in = buffer.Get(recordBatchBytes)
		n, err = r.Conn.Read(r.in)
		r.unread, r.streams = r.in[:n], n == len(r.in)
	}
	n = copy(b, r.unread)
	r.unread = r.unread[n:]
	if len(r.unread) == 0 {
		buffer.Put(r.in)
		r.in, r.unread = nil, nil
	}
	return n, err
}

func (r *records) Write(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.gathered == nil {
		return r.Conn.Write(b)
	}
	r.gathered = append(r.gathered, b...)
	return len(b), nil
}

// gather collects the records that encrypt writes, and sends them together.
func (r *records) gather(encrypt func() error) error {
	room := buffer.Get(recordBatchBytes)
	defer buffer.Put(room)
	r.mu.Lock()
	r.gathered = room[:0]
	r.mu.Unlock()
	err := encrypt()
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil {
		_, err = r.Conn.Write(r.gathered)
	}
	r.gathered = nil
	return err
}

// secured is a TLS connection over records. Only one goroutine may write at a time, and none after an error.
type secured struct {
	net.Conn
	under *records
}

func (s secured) Write(b []byte) (n int, err error) {
	if len(b) <= recordBytes {
		return s.Conn.Write(b)
	}
	for part := range slices.Chunk(b, recordBatchBytes-recordBytes) { // with room for the records' headers
		err := s.under.gather(func() error {
			_, err := s.Conn.Write(part)
			return err
		})
		if err != nil {
			return n, err
		}
		n += len(part)
	}
	return n, nil
}
