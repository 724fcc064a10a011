//go:build unix

package sock

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"runtime"
	"syscall"
	"testing"
	"time"

	"gopherwood/internal/platform/test/poll"
)

// pair returns both ends of a loopback connection, wrapped.
func pair(t *testing.T) (a, b net.Conn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	dialled, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	a, b = Wrap(dialled), Wrap(accepted)
	t.Cleanup(func() { a.Close(); b.Close() })
	return a, b
}

// Far more than the socket's buffers hold and than one call takes, so that both sides wait for each other.
func TestLargeTransfer(t *testing.T) {
	a, b := pair(t)
	sent := make([]byte, 20<<20)
	for i := range sent {
		sent[i] = byte(rand.Uint32())
	}
	wrote := make(chan error, 1)
	go func() {
		n, err := a.Write(sent)
		if err == nil && n != len(sent) {
			err = io.ErrShortWrite
		}
		wrote <- errors.Join(err, a.(*conn).CloseWrite())
	}()
	got, err := io.ReadAll(b)
	if err != nil || !bytes.Equal(got, sent) {
		t.Errorf("read %d bytes, %v; want %d as they were sent", len(got), err, len(sent))
	}
	if err := <-wrote; err != nil {
		t.Errorf("write: %v", err)
	}
}

func TestDeadlines(t *testing.T) {
	a, b := pair(t)
	if err := a.SetReadDeadline(time.Now().Add(10 * time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	if _, err := a.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("a read past its deadline: %v", err)
	}
	began := make(chan error, 1)
	go func() { // when something has come, the time is over
		_, err := b.Read(make([]byte, 1))
		began <- errors.Join(err, a.SetWriteDeadline(time.Now()))
	}()
	n, err := a.Write(make([]byte, 64<<20))
	if err := <-began; err != nil {
		t.Error(err)
	}
	if !errors.Is(err, os.ErrDeadlineExceeded) || n == 0 || n == 64<<20 {
		t.Errorf("a write that nobody reads, past its deadline: %d bytes, %v", n, err)
	}
}

// The other side is alive, acknowledges, and does not read.
func TestGiveUpOnWhoDoesNotRead(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has it")
	}
	a, _ := pair(t)
	if err := GiveUpAfter(a.(*conn).TCPConn, 500*time.Millisecond); err != nil {
		t.Fatal(err)
	}
	if err := a.SetWriteDeadline(time.Now().Add(poll.Timeout())); err != nil {
		t.Fatal(err)
	}
	if _, err := a.Write(make([]byte, 64<<20)); !errors.Is(err, syscall.ETIMEDOUT) {
		t.Errorf("a write that nobody reads: %v", err)
	}
}

func TestCloseWakesTheReader(t *testing.T) {
	a, _ := pair(t)
	ended := make(chan error, 1)
	go func() {
		_, err := a.Read(make([]byte, 1))
		ended <- err
	}()
	a.Close()
	if err := <-ended; !errors.Is(err, net.ErrClosed) {
		t.Errorf("the reader of a closed connection: %v", err)
	}
}

func TestErrorsOfTheOtherSide(t *testing.T) {
	a, b := pair(t)
	if err := b.(*conn).SetLinger(0); err != nil {
		t.Fatal(err)
	}
	b.Close()
	if _, err := a.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) || !IsReset(err) {
		t.Errorf("a read after a reset: %v", err)
	}
	if _, err := a.Write([]byte{1}); !errors.Is(err, syscall.EPIPE) {
		t.Errorf("a write after a reset: %v", err)
	}
}

// TryWrite fills the socket and then takes nothing, whatever the deadline, and Write goes on where it ended.
func TestTryWrite(t *testing.T) {
	a, b := pair(t)
	sent := make([]byte, 64<<20)
	for i := 0; i < len(sent); i += 251 {
		sent[i] = byte(i)
	}
	if err := a.SetWriteDeadline(time.Now().Add(-time.Hour)); err != nil {
		t.Fatal(err)
	}
	n := TryWrite(a, sent)
	if n == 0 || n == len(sent) {
		t.Fatalf("a socket that nobody reads took %d of %d bytes", n, len(sent))
	}
	sent = sent[:n+1000]
	wrote := make(chan error, 1)
	go func() {
		err := a.SetWriteDeadline(time.Time{})
		if err == nil {
			_, err = a.Write(sent[n:])
		}
		wrote <- errors.Join(err, a.Close())
	}()
	got, err := io.ReadAll(b)
	if err := errors.Join(err, <-wrote); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("read %d bytes, %v; want %d as they were sent", len(got), err, len(sent))
	}
	if n := TryWrite(a, sent); n != 0 {
		t.Errorf("a closed connection took %d bytes", n)
	}
	if n := TryWrite(Unread(b, []byte{1}), sent); n != 0 {
		t.Errorf("a connection that is not from Wrap took %d bytes", n)
	}
}

func TestNothingToDo(t *testing.T) {
	a, _ := pair(t)
	if n, err := a.Read(nil); n != 0 || err != nil {
		t.Errorf("a read into nothing: %d, %v", n, err)
	}
	if n, err := a.Write(nil); n != 0 || err != nil {
		t.Errorf("a write of nothing: %d, %v", n, err)
	}
}

func TestWhatIsNoSocketStaysAsItIs(t *testing.T) {
	a, b := net.Pipe()
	defer a.Close()
	defer b.Close()
	if Wrap(a) != a {
		t.Error("a pipe was wrapped")
	}
}

func TestIsBusy(t *testing.T) {
	for _, c := range []struct {
		passed, used time.Duration
		want         bool
	}{
		{250 * time.Microsecond, 240 * time.Microsecond, true},
		{250 * time.Microsecond, 490 * time.Microsecond, true}, // two threads
		{4 * time.Millisecond, 250 * time.Microsecond, false},  // others had their turns
		{time.Second, 300 * time.Microsecond, false},
		{time.Second, 0, false}, // where processor time is not known
	} {
		if got := isBusy(int64(c.passed), int64(c.used)); got != c.want {
			t.Errorf("%v of %v: busy is %v", c.used, c.passed, got)
		}
	}
}

// A piece must cost next to nothing, and a whole stint of them some microseconds at most.
func BenchmarkStint(b *testing.B) {
	s := Stint{Pieces: 8}
	for b.Loop() {
		s.Piece()
	}
}
