package service

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/concurrent"
)

// condition is the state of a server at one moment.
type condition struct {
	ready   bool   // serves requests
	loading bool   // has loaded more of its own data since the previous check
	text    string // for people
}

// Notifier reports a server's state to systemd, for a unit with Type=notify. Without NOTIFY_SOCKET it does nothing.
type Notifier struct {
	log  *slog.Logger
	stop func() // waits for poll
}

// Notify reports what ready returns, until Stopping or Close. The server counts as started once it is ready, or once
// it has waited for startPatience; time in which rep loads data does not count. rep may be nil.
func Notify(ready func() (ok bool, status string), rep *replica.Replica, log *slog.Logger) *Notifier {
	var done int64
	return startNotifier(startPatience, log, func() condition {
		ok, text := ready()
		if ok || rep == nil {
			return condition{ready: ok, text: text}
		}
		p := rep.Progress()
		if p.Done == done { // the log's end is not loaded before a leader says what is committed
			return condition{text: text}
		}
		done = p.Done
		return condition{loading: true, text: fmt.Sprintf("%s: %d%%", p.Phase, 100*p.Done/max(p.Total, 1))}
	})
}

func startNotifier(patience time.Duration, log *slog.Logger, check func() condition) *Notifier {
	n := &Notifier{log: log}
	n.stop = concurrent.Start(func(ctx context.Context) {
		if os.Getenv("NOTIFY_SOCKET") != "" {
			n.poll(ctx, patience, check)
		}
	})
	return n
}

// poll checks the server and reports what has changed, until Close.
func (n *Notifier) poll(ctx context.Context, patience time.Duration, check func() condition) {
	said, started, since, pause := "", false, time.Now(), pollStarting
	for {
		c := check()
		if c.loading {
			since = time.Now()
		}
		var news []string
		if c.text != said {
			news, said = append(news, "STATUS="+strings.ReplaceAll(c.text, "\n", "; ")), c.text
		}
		if !started && (c.ready || time.Since(since) > patience) {
			news, started, pause = append(news, daemon.SdNotifyReady), true, pollStarted
		}
		n.send(news...)
		if !concurrent.Sleep(ctx, pause) {
			return
		}
	}
}

// Stopping reports that the server is shutting down.
func (n *Notifier) Stopping() {
	n.Close()
	n.send(daemon.SdNotifyStopping, "STATUS=transferring leadership and draining requests")
}

// Close returns when nothing more is reported. It is idempotent.
func (n *Notifier) Close() { n.stop() }

// send sends assignments, as sd_notify(3) defines them.
func (n *Notifier) send(news ...string) {
	if len(news) == 0 {
		return
	}
	if _, err := daemon.SdNotify(false, strings.Join(news, "\n")); err != nil {
		n.log.Warn("cannot notify the service manager (NOTIFY_SOCKET)", "news", news, "error", err)
	}
}
