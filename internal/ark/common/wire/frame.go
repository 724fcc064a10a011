package wire

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"time"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/platform/errclass"
)

// preamble begins a connection.
const preamble = "ark\x01"

var errFrame = errors.New("wire: the peer sent an invalid request")

// Kind is the type of a frame.
type Kind uint8

// frame is a received frame without its data.
type frame struct {
	kind   Kind
	number uint64
	record []byte // valid until the next frame is read
	data   int    // bytes that follow
}

// appendHead appends a frame without its data.
func appendHead(b []byte, k Kind, number uint64, v any, data int) []byte {
	at := len(b)
	b = append(b, 0, 0, 0, 0, 0, 0, 0, 0, byte(k))
	b = binary.AppendUvarint(b, number)
	if v != nil {
		b = codec.Append(b, v)
	}
	binary.LittleEndian.PutUint32(b[at:], uint32(len(b)-at-8))
	binary.LittleEndian.PutUint32(b[at+4:], uint32(data))
	return b
}

// reader reads frames.
type reader struct {
	*bufio.Reader
	head []byte
}

func newReader(r io.Reader) *reader { return &reader{Reader: bufio.NewReaderSize(r, readBytes)} }

// newBulkReader returns a reader that leaves nearly all data to be read straight into their destination.
func newBulkReader(r io.Reader) *reader { return &reader{Reader: bufio.NewReaderSize(r, headBytes)} }

// next reads a frame up to its data, which the caller has to read.
func (r *reader) next() (f frame, err error) {
	lengths, err := r.Peek(8)
	if err != nil {
		return f, err
	}
	head, data := binary.LittleEndian.Uint32(lengths), binary.LittleEndian.Uint32(lengths[4:])
	if head < 2 || head > MaxHeadBytes || data > MaxDataBytes {
		return f, errFrame
	}
	_, _ = r.Discard(8) // Peek has buffered them
	if r.head, err = r.readN(r.head[:0], int(head)); err != nil {
		return f, err
	}
	number, n := binary.Uvarint(r.head[1:])
	if n <= 0 {
		return f, errFrame
	}
	return frame{Kind(r.head[0]), number, r.head[1+n:], int(data)}, nil
}

// readN reads n bytes. It allocates as they arrive, because the peer may announce more than it sends.
func (r *reader) readN(b []byte, n int) ([]byte, error) {
	for n > 0 {
		k := min(n, max(readBytes, len(b)))
		at := len(b)
		b = append(b, make([]byte, k)...)
		if _, err := io.ReadFull(r, b[at:]); err != nil {
			return b, err
		}
		n -= k
	}
	return b, nil
}

// data reads a frame's data into b, and passes the size of each part to arrived. It fails if the peer stalls, as other
// requests may be waiting for the memory.
func (r *reader) data(c net.Conn, b []byte, arrived func(int)) (err error) {
	n := len(b)
	waits := n > r.Buffered()
	for at := 0; at < n && err == nil; {
		if waits {
			err = c.SetReadDeadline(time.Now().Add(stallTimeout))
		}
		if err == nil {
			var k int
			k, err = io.ReadAtLeast(r, b[at:], min(stepBytes, n-at))
			at += k
			arrived(k)
		}
	}
	if waits && err == nil {
		err = c.SetReadDeadline(time.Time{})
	}
	return err
}

// Refusal is an error response.
type Refusal struct {
	Code   Code   `cbor:"1,keyasint"`
	Text   string `cbor:"2,keyasint"`
	Leader uint16 `cbor:"3,keyasint,omitempty"` // with NotLeader: the leader, if known
}

// Code classifies a [Refusal].
type Code uint8

// The codes.
const (
	Unknown   Code = iota // unknown kind, or undecodable record
	NotLeader             // this server is not the metadata leader
	NotReady              // temporary: retry, here or on another server
	Invalid               // the request is invalid
	Forbidden             // the certificate's role does not allow it
)

// Error implements error.
func (r *Refusal) Error() string { return r.Text }

// ErrForbidden is matched by every refusal with the code Forbidden.
var ErrForbidden = errclass.Denied.New("the certificate's role does not allow this")

// Is makes such a refusal match ErrForbidden and fs.ErrPermission.
func (r *Refusal) Is(target error) bool {
	return r.Code == Forbidden && (errors.Is(ErrForbidden, target) || target == fs.ErrPermission)
}

// Refused returns a Refusal with a formatted message.
func Refused(c Code, format string, args ...any) *Refusal {
	return &Refusal{Code: c, Text: fmt.Sprintf(format, args...)}
}

const (
	kindResponse Kind = 1
	kindRefusal  Kind = 2
	kindPing     Kind = 3 // its record and data are ignored; handled by Server itself
)
