package peer

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"time"
)

// frameHeaderBytes is a frame's length (4, of the body, little-endian) and the CRC32C of its body (4).
const frameHeaderBytes = 8

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// errChecksum says that a frame or chunk arrived damaged.
var errChecksum = errors.New("peer: checksum mismatch")

// appendFrame adds m as one frame to b.
func appendFrame(b []byte, m *Message) []byte {
	start := len(b)
	b = append(b, make([]byte, frameHeaderBytes)...)
	b = AppendMessage(b, m)
	sealFrame(b[start:])
	return b
}

// sealFrame fills in the header of a frame whose body is complete.
func sealFrame(frame []byte) {
	body := frame[frameHeaderBytes:]
	binary.LittleEndian.PutUint32(frame, uint32(len(body)))
	binary.LittleEndian.PutUint32(frame[4:], crc32.Checksum(body, castagnoli))
}

// parseHeader takes a frame's header apart and checks the length.
func parseHeader(header []byte, maxBytes int) (length int, sum uint32, err error) {
	n := binary.LittleEndian.Uint32(header)
	if n == 0 || n > uint32(maxBytes) {
		return 0, 0, fmt.Errorf("peer: frame of %d bytes exceeds the limit of %d", n, maxBytes)
	}
	return int(n), binary.LittleEndian.Uint32(header[4:]), nil
}

// readFrame reads one frame into buf, which is grown if it has to be, and returns the body.
func readFrame(r io.Reader, buf []byte, maxBytes int) ([]byte, error) {
	var header [frameHeaderBytes]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return nil, err
	}
	length, sum, err := parseHeader(header[:], maxBytes)
	if err != nil {
		return nil, err
	}
	if cap(buf) < length {
		buf = make([]byte, length)
	}
	return readBody(r, buf[:length], 0, sum)
}

// readBody completes a body of which the first have bytes are there.
func readBody(r io.Reader, body []byte, have int, sum uint32) ([]byte, error) {
	if _, err := io.ReadFull(r, body[have:]); err != nil {
		return nil, unexpectedEOF(err)
	}
	if crc32.Checksum(body, castagnoli) != sum {
		return nil, errChecksum
	}
	return body, nil
}

// frameReader takes messages from a stream: as many as arrive together come from one Read. Owned by one reader goroutine.
type frameReader struct {
	r         io.Reader
	buffered  *bufio.Reader // of r; no message aliases its buffer
	receiving func()        // told while a long message arrives slowly; nil: nobody is
}

func newFrameReader(r io.Reader) *frameReader {
	return &frameReader{r: r, buffered: bufio.NewReaderSize(r, readBufferBytes)}
}

// next returns the next message. io.EOF means that the stream ended between two frames.
func (f *frameReader) next() (*Message, error) {
	header, err := f.buffered.Peek(frameHeaderBytes)
	if err != nil && len(header) > 0 {
		return nil, unexpectedEOF(err)
	} else if err != nil {
		return nil, err
	}
	length, sum, err := parseHeader(header, MaxMessageBytes)
	if err != nil {
		return nil, err
	}
	total := frameHeaderBytes + length
	if total >= ownFrameBytes && f.buffered.Buffered() < total {
		body := make([]byte, length)
		begun, _ := f.take(f.buffered.Buffered()) // they are there
		have := copy(body, begun[frameHeaderBytes:])
		r := f.r
		if f.receiving != nil {
			r = &progressReader{r: r, tell: f.receiving, last: time.Now()}
		}
		if body, err = readBody(r, body, have, sum); err != nil {
			return nil, err
		}
		return DecodeMessage(body)
	}
	frame, err := f.take(total)
	if err != nil {
		return nil, unexpectedEOF(err)
	}
	body := frame[frameHeaderBytes:]
	if crc32.Checksum(body, castagnoli) != sum {
		return nil, errChecksum
	}
	return decodeShared(body)
}

// take returns the next n bytes, which must fit the buffer. They are good until the next read.
func (f *frameReader) take(n int) ([]byte, error) {
	b, err := f.buffered.Peek(n)
	_, _ = f.buffered.Discard(len(b)) // it cannot fail for buffered bytes
	return b, err
}

// unexpectedEOF is the error of a read that had to find more.
func unexpectedEOF(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}
