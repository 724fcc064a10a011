package ark

import (
	"io"
	"runtime"
	"time"

	"gopherwood/internal/ark/buffer"
	"gopherwood/internal/ark/client"
)

// reader holds a file's offset and its read-ahead.
type reader struct {
	f          *File
	at         int64
	ahead      []*fetch
	sequential bool   // the previous read ended here, so read-ahead is worthwhile
	edits      uint64 // File.edits when it began to read ahead
	run        int64  // bytes that it has read in sequence
	window     client.StreamWindow
	loan       *loan // for the pieces beyond readAhead; nil until there have been any
}

// fetch is the asynchronous read of one piece.
type fetch struct {
	data []byte
	used int
	err  error
	done chan struct{}
}

func (r *reader) read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	data, err := r.next()
	n := copy(p, data)
	r.consume(n)
	return n, err
}

// next returns the data at the current offset, up to the end of a piece. It is valid until consume.
func (r *reader) next() ([]byte, error) {
	if edits := r.f.edits.Load(); edits != r.edits {
		r.drop()
		r.edits = edits
	}
	if len(r.ahead) == 0 && r.f.out.busy() {
		if err := r.f.out.flush(); err != nil {
			return nil, err
		}
	}
	length := r.f.length.Load()
	if r.at >= length {
		return nil, io.EOF
	}
	r.prefetch(length)
	one := r.ahead[0]
	began := time.Now()
	<-one.done
	r.window.Waited(time.Since(began))
	if one.err != nil {
		r.drop()
		return nil, one.err
	}
	if r.f.truncated() || r.f.edits.Load() != r.edits {
		return r.next()
	}
	return one.data[one.used:], nil
}

// consume advances past n bytes of the data that next returned.
func (r *reader) consume(n int) {
	if n == 0 {
		return
	}
	one := r.ahead[0]
	one.used += n
	r.at += int64(n)
	if one.used == len(one.data) {
		buffer.Put(one.data)
		r.ahead, r.run = r.ahead[1:], r.run+int64(one.used)
		r.window.Advance(time.Now(), int64(one.used), streamBytes)
		r.repay()
	}
}

// prefetch starts fetching pieces: one for the first read, and a growing window once reads are sequential.
func (r *reader) prefetch(length int64) {
	next := r.at
	for _, one := range r.ahead {
		next += int64(len(one.data) - one.used)
	}
	want := max(readAhead, int(min(r.run, r.window.Size(streamBytes))/pieceBytes))
	if !r.sequential {
		want = 1
	}
	r.sequential = true
	for len(r.ahead) < want && next < length && (len(r.ahead) < readAhead || r.borrow()) {
		n := min(pieceBytes-next%pieceBytes, length-next)
		one := &fetch{data: buffer.Get(int(n)), done: make(chan struct{})}
		off := next
		go func() {
			defer close(one.done)
			_, one.err = r.f.read(r.f.ctx, one.data, off)
		}()
		r.ahead = append(r.ahead, one)
		next += n
	}
}

// borrow reports whether there is memory for one more piece.
func (r *reader) borrow() bool {
	if r.loan == nil {
		r.loan = &loan{all: r.f.c.streams}
		runtime.AddCleanup(r.f, func(l *loan) { l.keep(0) }, r.loan) // the file may never be closed
	}
	return r.loan.take(pieceBytes)
}

func (r *reader) repay() {
	if r.loan != nil {
		r.loan.keep(int64(len(r.ahead)-readAhead) * pieceBytes)
	}
}

// drop discards the read-ahead data.
func (r *reader) drop() {
	r.ahead, r.sequential, r.run, r.window = nil, false, 0, client.StreamWindow{}
	r.repay()
}
