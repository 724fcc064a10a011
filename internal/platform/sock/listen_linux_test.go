package sock

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func listenOn(t *testing.T, addr string) *listener {
	t.Helper()
	l, err := net.Listen("tcp", addr)
	if err != nil {
		t.Skip(err) // no IPv6
	}
	if l, err = WrapListener(l); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l.(*listener)
}

func connect(t *testing.T, l net.Listener) (client net.Conn, server *accepted) {
	t.Helper()
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	c, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close(); c.Close() })
	return client, c.(*accepted)
}

func TestAccepted(t *testing.T) {
	for _, addr := range []string{"127.0.0.1:0", "[::1]:0"} {
		t.Run(addr, func(t *testing.T) {
			client, server := connect(t, listenOn(t, addr))
			if server.RemoteAddr().String() != client.LocalAddr().String() || server.LocalAddr().String() != client.RemoteAddr().String() {
				t.Errorf("accepted %v to %v, dialed %v to %v", server.RemoteAddr(), server.LocalAddr(), client.LocalAddr(), client.RemoteAddr())
			}
			if on, err := unix.GetsockoptInt(int(server.fd), unix.IPPROTO_TCP, unix.TCP_NODELAY); on == 0 || err != nil {
				t.Errorf("TCP_NODELAY is %d, %v", on, err)
			}
			server.SetReadDeadline(time.Unix(1, 0))
			if _, err := server.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("past the deadline: %v", err)
			}
			server.SetReadDeadline(time.Time{})
			server.Write([]byte("last"))
			if err := server.CloseWrite(); err != nil {
				t.Fatal(err)
			}
			if got, err := io.ReadAll(client); string(got) != "last" || err != nil {
				t.Errorf("the client read %q, %v", got, err)
			}
			client.Write([]byte("more"))
			client.Close()
			if got, err := io.ReadAll(server); string(got) != "more" || err != nil {
				t.Errorf("the server read %q, %v", got, err)
			}
		})
	}
}

// Close takes effect at once, whether or not the descriptor is held back.
func TestAcceptedClose(t *testing.T) {
	for name, prepare := range map[string]func(*listener){
		"held back":       func(*listener) {},
		"few descriptors": func(l *listener) { l.closer.scarce = 0 },
		"listener closed": func(l *listener) { l.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			l := listenOn(t, "127.0.0.1:0")
			client, server := connect(t, l)
			prepare(l)
			waiting, ended := make(chan struct{}, 2), make(chan error, 2)
			for _, wait := range []func(func(uintptr) bool) error{server.descriptor.Read, server.descriptor.Write} {
				go func() {
					told := false
					ended <- wait(func(uintptr) bool {
						if !told {
							told = true
							waiting <- struct{}{}
						}
						return false
					})
				}()
				<-waiting
			}
			if err := server.Close(); err != nil {
				t.Fatal(err)
			}
			_, read := server.Read(make([]byte, 1))
			_, write := server.Write([]byte{1})
			for i, err := range []error{server.SetDeadline(time.Time{}), <-ended, <-ended, read, write, server.CloseWrite(), server.Close()} {
				if !errors.Is(err, net.ErrClosed) {
					t.Errorf("call %d: %v", i, err)
				}
			}
			if _, err := client.Read(make([]byte, 1)); err != io.EOF {
				t.Errorf("the client read %v", err)
			}
		})
	}
}

func TestDescriptorsAreReleased(t *testing.T) {
	l := listenOn(t, "127.0.0.1:0")
	var all []*accepted
	closeSome := func(n int) (held int) {
		for range n {
			_, server := connect(t, l)
			server.Close()
			all = append(all, server)
		}
		for _, c := range all {
			if c.raw.Control(func(uintptr) {}) == nil {
				held++
			}
		}
		return held
	}
	if held := closeSome(closeBatch + 3); held != 3 {
		t.Errorf("%d held after a batch and 3", held)
	}
	scarce := l.closer.scarce
	l.closer.scarce = 0
	if held := closeSome(1); held != 0 {
		t.Errorf("%d held although descriptors are scarce", held)
	}
	l.closer.scarce = scarce
	closeSome(2)
	l.Close()
	if held := closeSome(0); held != 0 {
		t.Errorf("%d held by a closed listener", held)
	}
}

func TestListenerClose(t *testing.T) {
	l := listenOn(t, "127.0.0.1:0")
	ended := make(chan error)
	go func() {
		_, err := l.Accept()
		ended <- err
	}()
	var fd uintptr
	l.Control(func(d uintptr) { fd = d })
	if flags, err := unix.FcntlInt(fd, unix.F_GETFL, 0); flags&syscall.O_NONBLOCK == 0 || err != nil {
		t.Errorf("flags %#x, %v", flags, err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	for _, err := range []error{<-ended, l.Close()} {
		if !errors.Is(err, net.ErrClosed) {
			t.Error(err)
		}
	}
}
