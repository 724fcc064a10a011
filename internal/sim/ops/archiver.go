package ops

import (
	"context"
	"errors"
	"math"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strconv"
	"time"

	"gopherwood/internal/coord/history/archive"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/internal/sim/bubble"
)

// archiveDir is where an archiver writes, on a disk of its own.
const archiveDir = "/archive"

// archiver is a machine that runs "gopherwood cluster archive". It belongs to the operator's goroutine.
type archiver struct {
	world   *world
	disk    *vfstest.Mem
	servers []uint16 // --admin
	keep    time.Duration
	accept  string

	running *archive.Archiver // nil: stopped
	exit    chan error        // has the result of Run
	kill    func()
}

func (w *world) newArchiver(servers ...uint16) *archiver {
	a := &archiver{world: w, disk: w.newDisk(), servers: servers, keep: time.Hour}
	w.archivers = append(w.archivers, a)
	return a
}

func (a *archiver) start() {
	w := a.world
	w.Trace.Printf("start an archiver for servers %v", a.servers)
	sockets, files := w.Net.Endpoint(bubble.ClientHost, nil), vfstest.WithErrors(a.disk)
	running, err := archive.Open(archive.Options{
		Dir: archiveDir, Ensemble: archive.NewRemote(adminClients(sockets, a.servers), requestTimeout),
		Every: archiveEvery, Keep: a.keep, Accept: a.accept, Tree: state.TreeOptions,
		Log: w.Trace.Logger(bubble.ClientHost), FS: files,
	})
	w.Must(err, "open an archive")
	ctx, cancel := context.WithCancel(context.Background())
	exit, done := make(chan error, 1), make(chan struct{})
	w.Tasks.Go(func() {
		defer close(done)
		exit <- running.Run(ctx)
	})
	a.running, a.exit, a.kill = running, exit, func() {
		sockets.Close()
		files.Add(&vfstest.Rule{Ops: vfstest.OpChange, Last: -1, Err: errKilled})
		cancel()
		<-done
		_ = running.Close() // it only releases the lock
	}
}

// stop is SIGKILL.
func (a *archiver) stop() {
	if a.running != nil {
		a.kill()
		a.running = nil
	}
}

// powerOff also loses some of what was not synced.
func (a *archiver) powerOff() {
	a.stop()
	a.disk = a.disk.Crash(nil)
}

// refusal supervises the archiver. It restarts one that could not reach the servers, and returns why one has refused them.
func (a *archiver) refusal() error {
	if a.running == nil {
		a.start()
	}
	select {
	case err := <-a.exit:
		a.world.Trace.Printf("the archiver exits: %v", err)
		a.stop()
		if _, refused := errors.AsType[*archive.RefusedError](err); refused {
			return err
		}
	default:
	}
	return nil
}

var lastSuccess = regexp.MustCompile(`(?m)^gopherwood_archive_last_success_timestamp_seconds (.+)$`)

// claim is the time up to which the archiver's metrics say that all acknowledged writes can be restored.
func (a *archiver) claim() time.Time {
	if a.running == nil {
		return time.Time{}
	}
	response := httptest.NewRecorder()
	a.running.Metrics().ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	match := lastSuccess.FindStringSubmatch(response.Body.String())
	if match == nil {
		a.world.Fatalf("the archiver's metrics lack the time of its last success")
	}
	seconds, err := strconv.ParseFloat(match[1], 64)
	a.world.Must(err, "parse a metric")
	return time.UnixMilli(int64(math.Round(seconds * 1000)))
}

// catchUp runs the archiver until it claims to have all writes so far.
func (a *archiver) catchUp() {
	now := time.Now()
	a.world.until(func() bool {
		a.world.Must(a.refusal(), "the archiver refuses its own ensemble")
		return a.claim().After(now)
	}, "the archiver has caught up")
}
