package ark

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/e2e/internal/soak"
	"gopherwood/internal/platform/test/poll"
)

const (
	soakServers               = 4
	soakWriters, soakFiles    = 2, 200 // files for each writer
	soakMaxBytes              = 512 << 10
	soakFilePause             = 200 * time.Millisecond
	soakEpochPause            = 5 * time.Second
	soakSessionPause          = time.Second
	soakKillPause, soakUpload = 20 * time.Second, 5 << 20
	// The trash keeps files for a day, so it has to be emptied for disk use to have a level.
	soakTrashPause = time.Minute
	soakMetrics    = "127.0.0.1:9409"
)

const silentSession = "closing the session of a client that is silent"

var soakMessages = slices.Concat(
	soak.RaftMessages,
	soak.Routine("state exported", "an operator is deleting entries of the trash", silentSession),
	soak.Reactions("some data has fewer replicas", "all chains are fully replicated again", "a disk is healthy again",
		"a storage server is back", "a metadata server is back", "a server is no longer suspected",
		"closed a connection that made no progress", "refused a connection: ", "requests are waiting",
		"handing over the metadata leadership"),
	soak.Against("id", "a storage server is down", "a metadata server is left out",
		"a disk can't be reached", "a server is excluded", "new files avoid"),
	soak.Against("detail", "a server has a faulty link"), // one complaint does not show which end is at fault
)

// TestSoak runs a training loop and a churn of files, snapshots, cached values and sessions on four servers and a
// mount. They have TLS, the least memory that they accept, and otherwise the defaults. Every byte that is read is
// compared with what was written. See package soak.
func TestSoak(t *testing.T) {
	if os.Getenv(soak.Variable) != "" {
		needFUSE(t)
	}
	s := soak.New(t, "ark", soakServers)
	sh := newShell(t)
	sh.ok("certs", ".", "--server", strings.Join(s.Addresses(), ","))
	file := func(name string) string { return filepath.Join(sh.dir, name+".pem") }
	as := func(name string) []string { return []string{"--tls-cert", file(name), "--tls-ca", file("ca")} }
	f := &fleet{T: t, tls: ark.TLS{CertFile: file("admin"), CAFile: file("ca")}}
	f.Ensemble = ensemble.Programs(t, soakServers, func(e *ensemble.Ensemble, one *ensemble.Server) []string {
		for i, server := range e.Servers {
			server.Place(s.Hosts[i])
		}
		flags := append(as("server-"+one.Host), "--wait-for", fmt.Sprint(soakServers), "--metadata-cache", "8MiB")
		return serveArgs(e, one, flags...)
	})
	f.start()
	sh.env = []string{"GOPHERWOOD_ARK=" + f.Connect()}
	socket := filepath.Join(publicDir(t), "socket")
	m := f.mount(append(as("writer"), "--socket", socket, "--metrics-address", soakMetrics, "--memory", "64MiB")...)
	admin := f.dial()

	s.Client("epoch", soakEpochPause, f.startTraining(socket))
	var writers []*fileChurn
	for i := range soakWriters {
		random := rand.New(rand.NewPCG(uint64(i), 0))
		w := &fileChurn{mount: m, reader: admin, dir: fmt.Sprint("/files", i), rand: random}
		f.must(os.Mkdir(m.path(w.dir), 0o755))
		writers = append(writers, w)
		s.Client("file", soakFilePause, w.step)
	}
	versions, cache := &versionChurn{source: writers[0], admin: admin}, f.startCache()
	s.Client("snapshot", soakVersionPause, versions.step)
	s.Client("cache", soakCachePause, cache.step)
	s.Client("short session", soakSessionPause, f.visit)
	killed := 0
	s.Client("killed upload", soakKillPause, func(ctx context.Context) error {
		killed++
		return killUpload(ctx, sh, as("writer"))
	})
	s.Client("empty the trash", soakTrashPause, func(ctx context.Context) error {
		_, _, err := admin.Trash().Empty(ctx, ark.TrashFilter{})
		return err
	})

	service := soak.Service{Servers: f.Servers, TLS: f.adminTLS(), Expected: soakMessages}
	for _, server := range f.Servers {
		url := strings.Replace(server.AdminURL(), "http:", "https:", 1) + "/metrics"
		service.Watched = append(service.Watched,
			soak.Process{Server: server, Name: fmt.Sprint("server-", server.ID), Metrics: url})
	}
	service.Watched = append(service.Watched,
		soak.Process{Server: m.Server, Name: "mount", Metrics: "http://" + soakMetrics + "/metrics"})
	f.must(admin.MkdirAll(t.Context(), "/admin", 0o755)) // A client has a session from its first change.
	running := f.sessionIDs(admin)
	if len(running) != 3 {
		t.Fatalf("three clients begin with the sessions %v", running)
	}
	s.Run(service)

	t.Logf("%d clients were killed, and %d sessions expired", killed, s.CountSessions(f.Servers, silentSession))
	f.checkSessions(admin, running)
	f.checkCache(cache)
	t.Logf("FIGURE %d snapshots and their clones verified, %d refused", versions.verified, versions.refused)
	if versions.refused >= versions.verified {
		t.Error("more snapshots were refused than the faults explain")
	}
	changes := uint64(0)
	for _, w := range writers {
		f.must(w.verifyAll(t.Context()))
		changes += w.version
	}
	if _, err := admin.Stat(t.Context(), "/killed"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("an unfinished upload is visible: %v", err)
	}
	f.until("all chains are whole", func() (bool, string) { return whole(t.Context(), admin) })
	sh.ok(append([]string{"status", "--check"}, as("admin")...)...)
	t.Logf("FIGURE %d changes of files verified; fsck: %s", changes, sh.ok(append([]string{"fsck"}, as("admin")...)...))
}

func (f *fleet) sessionIDs(admin *ark.Client) (ids []uint64) {
	sessions, err := admin.Sessions().All(f.Context())
	f.must(err)
	for _, s := range sessions {
		ids = append(ids, s.ID)
	}
	slices.Sort(ids)
	return ids
}

// checkSessions fails unless the mount and the two Go clients have kept their sessions, and all others have ended.
// The number of expiries proves neither: a repeated request to open a session leaves an unused one behind.
func (f *fleet) checkSessions(admin *ark.Client, running []uint64) {
	poll.Options{Timeout: 2 * time.Minute, Interval: time.Second}.Until(f, "the other sessions have ended", func() bool {
		now := f.sessionIDs(admin)
		for _, id := range running {
			if !slices.Contains(now, id) {
				f.Fatalf("the session %d of a running client has expired", id)
			}
		}
		return len(now) == len(running)
	})
}

func (f *fleet) adminTLS() *tls.Config {
	pair, err := tls.LoadX509KeyPair(f.tls.CertFile, f.tls.CertFile)
	f.must(err)
	authority, err := os.ReadFile(f.tls.CAFile)
	f.must(err)
	config := &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(authority)
	return config
}

// startTraining starts PyTorch, and returns the step that has it train for an epoch.
func (f *fleet) startTraining(socket string) func(context.Context) error {
	cache, err := ensemble.Cache()
	f.must(err)
	cmd := tool(f.Context(), filepath.Join(cache, "python-integration", "bin", "python"), "testdata/train.py")
	cmd.Env, cmd.Stderr = append(os.Environ(), "GOPHERWOOD_ARK_SOCKET="+socket), os.Stderr
	in, err := cmd.StdinPipe()
	f.must(err)
	out, err := cmd.StdoutPipe()
	f.must(err, cmd.Start())
	lines, last := bufio.NewReader(out), ""
	f.Cleanup(func() {
		_ = cmd.Wait() // the test's context has ended it
		f.Logf("FIGURE the last %s", last)
	})
	epoch := func(ctx context.Context) error {
		defer context.AfterFunc(ctx, func() { _ = out.Close() })()
		if _, err := io.WriteString(in, "\n"); err != nil {
			return err
		}
		last, err = lines.ReadString('\n')
		return err
	}
	f.must(epoch(f.Context())) // the first one stores the samples
	return epoch
}

// fileChurn changes a set of files through the mount, and reads each result through another client.
type fileChurn struct {
	mount   *mount
	reader  *ark.Client
	dir     string
	rand    *rand.Rand
	mu      sync.Mutex // held during a change
	version uint64
	files   [soakFiles][]byte // nil: it does not exist
}

func (w *fileChurn) name(i int) string { return fmt.Sprint(w.dir, "/", i) }

func (w *fileChurn) step(ctx context.Context) (err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.version++
	i := w.rand.IntN(soakFiles)
	path, data := w.mount.path(w.name(i)), pattern(w.version, 1+w.rand.IntN(soakMaxBytes>>w.rand.IntN(10)))
	switch kind := w.rand.IntN(4); {
	case kind == 0 && w.files[i] != nil:
		data, err = nil, os.Remove(path)
	case kind == 1 && len(w.files[i]) < soakMaxBytes:
		data, err = append(w.files[i], data...), appendToFile(path, data)
	case kind == 2:
		err = os.WriteFile(path, data, 0o644)
	default:
		err = errors.Join(os.WriteFile(path+".new", data, 0o644), os.Rename(path+".new", path))
	}
	if w.files[i] = data; err != nil {
		return err
	}
	return w.verify(ctx, i)
}

func appendToFile(path string, data []byte) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_, err = file.Write(data)
	return errors.Join(err, file.Close())
}

func (w *fileChurn) verify(ctx context.Context, i int) error {
	got, err := w.reader.ReadFile(ctx, w.name(i))
	switch {
	case w.files[i] == nil && errors.Is(err, os.ErrNotExist):
		return nil
	case w.files[i] == nil && err == nil:
		err = errors.New("it was removed, but is still there")
	case err == nil:
		err = sameBytes(got, w.files[i])
	}
	if err != nil {
		return fmt.Errorf("%s: %w", w.name(i), err)
	}
	return nil
}

func (w *fileChurn) verifyAll(ctx context.Context) error {
	for i := range soakFiles {
		if err := w.verify(ctx, i); err != nil {
			return err
		}
	}
	return nil
}

// visit is a client that lives for one file.
func (f *fleet) visit(ctx context.Context) error {
	c, err := ark.Dial(ctx, f.config())
	if err != nil {
		return err
	}
	want := pattern(rand.Uint64(), 50<<10)
	var got []byte
	if err = c.WriteFile(ctx, "/visit", want); err == nil {
		got, err = c.ReadFile(ctx, "/visit")
	}
	if err == nil {
		err = sameBytes(got, want)
	}
	return errors.Join(err, c.Close())
}

// killUpload leaves a session and an unfinished file behind.
func killUpload(ctx context.Context, sh *shell, flags []string) error {
	cmd := sh.command(ctx, append([]string{"put", "-", "/killed"}, flags...)...)
	in, err := cmd.StdinPipe()
	if err = errors.Join(err, cmd.Start()); err != nil {
		return err
	}
	_, err = in.Write(pattern(1, soakUpload))
	time.Sleep(time.Second)
	_ = cmd.Process.Kill() // if it has ended by itself, the write has failed
	_ = cmd.Wait()
	return err
}
