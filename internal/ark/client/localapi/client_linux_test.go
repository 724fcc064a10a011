package localapi

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"gopherwood/ark"
	"gopherwood/internal/ark/arktest"
	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/access"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/test/testenv"
)

const (
	clusterAddr = arktest.MemoryAddr
	chunkBytes  = 64 << 10
)

// promptly times out before a session could expire, which must not be what releases a resource.
var promptly = poll.Options{Timeout: 30 * time.Second, Interval: 2 * time.Millisecond}

// world is a cluster of one server in memory. It runs in real time, because virtual time cannot wait for Unix sockets.
type world struct {
	*testing.T
	network *socktest.SlowNetwork
	admin   *ark.Client // sees the file system without the local API
}

func newWorld(t *testing.T) *world {
	w := &world{T: t, network: &socktest.SlowNetwork{}}
	arktest.Start(t, arktest.Options{Network: w.network, Config: func(cfg *server.Config) {
		cfg.Env.ChunkBytes = chunkBytes
	}})
	var err error
	root := access.Claim(t.Context(), unixmode.User{})
	w.admin, err = ark.Dial(root, ark.Config{Servers: []string{clusterAddr}, Dial: w.network.Dial})
	w.must(err)
	t.Cleanup(func() { w.admin.Close() })
	w.must(w.admin.WriteFile(t.Context(), "/ready", []byte("the chains serve")))
	return w
}

func (w *world) must(errs ...error) {
	w.Helper()
	if err := errors.Join(errs...); err != nil {
		w.Fatal(err)
	}
}

func attrs(mode, uid, gid uint32) ark.Attributes {
	return ark.Attributes{Mode: new(unixmode.FromBits(mode)), UID: &uid, GID: &gid}
}

func (w *world) dir(name string, mode, uid, gid uint32) {
	w.Helper()
	w.must(w.admin.Mknod(w.Context(), name, ark.Node{Type: fs.ModeDir, Attributes: attrs(mode, uid, gid)}))
}

// file creates a file that contains its name.
func (w *world) file(name string, mode, uid, gid uint32) {
	w.Helper()
	_, err := w.admin.PutWith(w.Context(), name, strings.NewReader(name), attrs(mode, uid, gid))
	w.must(err)
}

func (w *world) has(name, want string) {
	w.Helper()
	if got, err := w.admin.ReadFile(w.Context(), name); err != nil || string(got) != want {
		w.Errorf("%s has %d bytes, %.30q, %v; want %d, %.30q", name, len(got), got, err, len(want), want)
	}
}

func (w *world) lacks(name string) {
	w.Helper()
	if _, err := w.admin.Lstat(w.Context(), name); !errors.Is(err, fs.ErrNotExist) {
		w.Errorf("%s should not exist: %v", name, err)
	}
}

// api is a Server whose client waits for the cluster without limit, like a mount's.
type api struct {
	*world
	s   *Server
	cut atomic.Bool // its network is down
}

type cuttable struct {
	net.Conn
	cut *atomic.Bool
}

func (c cuttable) Write(p []byte) (int, error) {
	if c.cut.Load() {
		return 0, errors.Join(syscall.ECONNRESET, c.Close())
	}
	return c.Conn.Write(p)
}

func (w *world) listen(cfg Config) *api {
	w.Helper()
	a := &api{world: w}
	c, err := client.Dial(w.Context(), client.Config{Servers: []string{clusterAddr}, Timeout: client.Forever, Dial: func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := w.network.Dial(ctx, addr)
		return cuttable{conn, &a.cut}, err
	}})
	w.must(err)
	cfg.Socket = testenv.SocketPath(w.T)
	cfg.Servers, cfg.Memory, cfg.Logger = []string{clusterAddr}, 256<<20, slog.New(slog.DiscardHandler)
	a.s, err = Listen(c, cfg)
	w.must(err)
	w.Cleanup(func() {
		a.cut.Store(false)
		_ = a.s.Close(w.Context()) // which has ended, so it does not wait
		c.Close()
	})
	return a
}

func (a *api) connections() int {
	a.s.users.mu.Lock()
	defer a.s.users.mu.Unlock()
	return len(a.s.users.conns)
}

// program is a client of the protocol, as docs/format/ark-local-api.md describes it.
type program struct {
	*world
	socket *net.UnixConn
	user   *user  // nil unless it is from api.as
	key    string // likewise
	fd     int    // of the buffer
	buffer []byte
}

type head = map[string]any

type reply struct {
	Errno      syscall.Errno
	Error      string
	Version    int
	FileSystem string `json:"file_system"`
	Servers    []string
	ReadOnly   bool `json:"read_only"`
	Errors     []struct {
		Index int
		Errno syscall.Errno
	}
	Attrs []*struct {
		Ino                   uint64
		Mode, UID, GID, Nlink uint32
		Size                  int64
		MtimeNs               int64 `json:"mtime_ns"`
	}
	More           bool
	Offsets, Sizes []int
	Need           int64
	Handle         uint64
	Kinds          string
	Appended       map[uint64]int64

	names []string
}

// errno is the failure of the request, or else of its first item that has failed.
func (r *reply) errno() syscall.Errno {
	if len(r.Errors) > 0 {
		return r.Errors[0].Errno
	}
	return r.Errno
}

func (w *world) program(socket net.Conn) *program {
	p := &program{world: w, socket: socket.(*net.UnixConn)}
	w.Cleanup(func() { socket.Close() })
	return p
}

// dial connects with this process's credentials, and returns the greeting.
func (a *api) dial() (*program, *reply) {
	a.Helper()
	socket, err := net.Dial("unix", a.s.cfg.Socket)
	a.must(err)
	p := a.program(socket)
	return p, p.receive()
}

// as connects with any credentials, and gets a buffer.
func (a *api) as(who caller) *program {
	a.Helper()
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	a.must(err)
	var ends [2]net.Conn
	for i, fd := range fds {
		f := os.NewFile(uintptr(fd), "socket")
		ends[i], err = net.FileConn(f)
		a.must(err, f.Close())
	}
	p := a.program(ends[0])
	who.Client = a.s.client
	c := &conn{s: a.s, socket: ends[1].(*net.UnixConn), caller: who}
	a.must(a.s.users.join(c))
	p.user, p.key = c.user, c.handles.key
	go a.s.serveAdmitted(c)
	p.setBuffer(4 * chunkBytes)
	return p
}

func frame(text, names string) []byte {
	b := binary.LittleEndian.AppendUint32(nil, uint32(len(text)))
	return append(binary.LittleEndian.AppendUint32(b, uint32(len(names))), text+names...)
}

func (p *program) sendRaw(b []byte) {
	p.Helper()
	_, err := p.socket.Write(b)
	p.must(err)
}

func (p *program) send(h head, names ...string) {
	p.Helper()
	text, err := json.Marshal(h)
	p.must(err)
	p.sendRaw(frame(string(text), strings.Join(append(names, ""), "\x00")))
}

func (p *program) receive() *reply {
	p.Helper()
	p.must(p.socket.SetReadDeadline(time.Now().Add(poll.Scale(promptly.Timeout))))
	lengths, control := make([]byte, 8), make([]byte, unix.CmsgSpace(4))
	_, n, _, _, err := p.socket.ReadMsgUnix(lengths[:1], control)
	p.must(err)
	if n > 0 {
		messages, err := unix.ParseSocketControlMessage(control[:n])
		p.must(err)
		fds, err := unix.ParseUnixRights(&messages[0])
		p.must(err)
		p.fd = fds[0]
		p.Cleanup(func() { unix.Close(fds[0]) })
	}
	_, err = io.ReadFull(p.socket, lengths[1:])
	p.must(err)
	text := binary.LittleEndian.Uint32(lengths)
	b, r := make([]byte, text+binary.LittleEndian.Uint32(lengths[4:])), &reply{}
	_, err = io.ReadFull(p.socket, b)
	p.must(err, json.Unmarshal(b[:text], r))
	r.names = strings.Split(string(b[text:]), "\x00")
	r.names = r.names[:len(r.names)-1]
	return r
}

// isClosed reports whether the server ends the connection without sending more.
func (p *program) isClosed() bool {
	p.must(p.socket.SetReadDeadline(time.Now().Add(poll.Scale(promptly.Timeout))))
	_, err := p.socket.Read(make([]byte, 1))
	return err == io.EOF || errors.Is(err, syscall.ECONNRESET)
}

func (p *program) call(h head, names ...string) *reply {
	p.Helper()
	p.send(h, names...)
	return p.receive()
}

func (p *program) expect(want syscall.Errno, h head, names ...string) *reply {
	p.Helper()
	r := p.call(h, names...)
	if r.errno() != want {
		p.Fatalf("%.200v %.100q: errno %d (%v: %s), want %d (%v)", h, names[:min(len(names), 3)], r.errno(), r.errno(), r.Error, want, want)
	}
	return r
}

func (p *program) setBuffer(n int) {
	p.Helper()
	p.expect(0, head{"op": "buffer", "bytes": n})
	b, err := unix.Mmap(p.fd, 0, n, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	p.must(err)
	p.buffer = b
	p.Cleanup(func() { unix.Munmap(b) })
}

func opening(mode string) head { return head{"op": "open", "mode": mode, "perm": 0o640} }

func (p *program) open(mode, name string) uint64 {
	p.Helper()
	return p.expect(0, opening(mode), name).Handle
}

func (p *program) write(handle uint64, data string) {
	p.Helper()
	p.expect(0, head{"op": "write", "handle": handle, "bytes": copy(p.buffer, data)})
	clear(p.buffer[:len(data)]) // the server has its own copy
}

func commit(handle uint64) head { return head{"op": "close", "handle": handle, "commit": true} }

func (p *program) put(mode, name, data string) {
	p.Helper()
	h := p.open(mode, name)
	p.write(h, data)
	p.expect(0, commit(h))
}

// data returns the ranges that a read has placed.
func (p *program) data(r *reply) (all []string) {
	for i, off := range r.Offsets {
		all = append(all, string(p.buffer[off:][:r.Sizes[i]]))
	}
	return all
}
