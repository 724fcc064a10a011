package serve

import (
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"gopherwood/internal/ops/adminserver"
	"gopherwood/replica"
)

const (
	// startPatience is how long a server that has loaded its data may look for the others before it counts as started.
	// Whoever starts the servers of an ensemble one after the other would else wait for ever at the first one.
	startPatience = 30 * time.Second
	// lookStarting and lookStarted are the pauses between two looks at the server, before it counts as started and after.
	lookStarting, lookStarted = 50 * time.Millisecond, time.Second
)

// condition is how a server is at a moment.
type condition struct {
	ready   bool   // takes requests
	loading bool   // has taken in more of its own data since the moment before
	text    string // for people
}

// serviceManager is what started this process and wants to know how it is: systemd, for a unit with Type=notify. Where
// there is none, nothing happens.
type serviceManager struct {
	log  *slog.Logger
	stop chan struct{}
	quit sync.Once
	done sync.WaitGroup
}

// followServer tells the service manager how the server is, until stopping.
func followServer(op *adminserver.Operator, rep *replica.Replica, log *slog.Logger) *serviceManager {
	var done int64
	return startFollowing(startPatience, log, func() condition {
		ready, text := op.Ready()
		p := rep.Progress()
		if ready || p.Done == done { // the log's end is not loaded before a leader says what is committed
			return condition{ready: ready, text: text}
		}
		done = p.Done
		return condition{loading: true, text: fmt.Sprintf("%s: %d%%", p.Phase, 100*p.Done/max(p.Total, 1))}
	})
}

func startFollowing(patience time.Duration, log *slog.Logger, look func() condition) *serviceManager {
	m := &serviceManager{log: log, stop: make(chan struct{})}
	if os.Getenv("NOTIFY_SOCKET") != "" {
		m.done.Go(func() { m.follow(patience, look) })
	}
	return m
}

// follow looks at the server and tells what is new, until close.
func (m *serviceManager) follow(patience time.Duration, look func() condition) {
	said, started, since, pause := "", false, time.Now(), lookStarting
	for {
		c := look()
		if c.loading {
			since = time.Now()
		}
		var news []string
		if c.text != said {
			news, said = append(news, "STATUS="+c.text), c.text
		}
		if !started && (c.ready || time.Since(since) > patience) {
			news, started, pause = append(news, daemon.SdNotifyReady), true, lookStarted
		}
		m.tell(news...)
		select {
		case <-m.stop:
			return
		case <-time.After(pause):
		}
	}
}

// stopping says that the server ends, and why it takes a moment.
func (m *serviceManager) stopping() {
	m.close()
	m.tell(daemon.SdNotifyStopping, "STATUS=transferring leadership and draining requests")
}

// close returns when nothing more is told.
func (m *serviceManager) close() {
	m.quit.Do(func() { close(m.stop) })
	m.done.Wait()
}

// tell sends assignments, as sd_notify(3) has them.
func (m *serviceManager) tell(news ...string) {
	if len(news) == 0 {
		return
	}
	if _, err := daemon.SdNotify(false, strings.Join(news, "\n")); err != nil {
		m.log.Warn("cannot notify the service manager (NOTIFY_SOCKET)", "news", news, "error", err)
	}
}
