package service

import (
	"log/slog"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/concurrent"
)

// Reloadable is something that a server reads from files.
type Reloadable struct {
	Name   string       // for the log
	Reload func() error // after an error, the previous contents stay in use
	// Changed, if not nil, reports whether the files have changed since the last Reload. It is asked every second.
	Changed func() bool
}

// Certificates makes a Reloadable of each source that is not nil.
func Certificates(sources ...*certs.Source) (all []Reloadable) {
	for _, source := range sources {
		if source != nil {
			all = append(all, Reloadable{Name: "certificates for " + source.Name(), Reload: source.Reload})
		}
	}
	return all
}

// Hangups is the SIGHUPs that the process receives.
type Hangups struct{ signals chan os.Signal }

// CatchHangups keeps SIGHUP from ending the process, until Release. A signal that arrives before Serve is kept for it.
func CatchHangups() *Hangups {
	h := &Hangups{signals: make(chan os.Signal, 1)} // one reload answers any number of signals
	signal.Notify(h.signals, syscall.SIGHUP)
	return h
}

// Release restores the default action of SIGHUP.
func (h *Hangups) Release() { signal.Stop(h.signals) }

// Serve reloads all parts at each SIGHUP, and those that have changed, until stop is called. stop does not wait for a reload that is in progress,
// because a file system that hangs must not block the shutdown.
func (h *Hangups) Serve(parts []Reloadable, log *slog.Logger) (stop func()) {
	quit := make(chan struct{})
	go func() {
		for {
			var poll <-chan time.Time
			if slices.ContainsFunc(parts, func(p Reloadable) bool { return p.Changed != nil }) {
				poll = concurrent.NextTick(certs.WatchInterval)
			}
			select {
			case <-poll:
				reloadChanged(parts, log)
			case <-h.signals:
				reload(parts, log)
			case <-quit:
				return
			}
		}
	}()
	return func() { close(quit) }
}

func reloadChanged(parts []Reloadable, log *slog.Logger) {
	for _, p := range parts {
		if p.Changed == nil || !p.Changed() {
			continue
		}
		if err := p.Reload(); err != nil {
			log.Error("the changed files with the "+p.Name+" cannot be used; keeping the previous ones", "error", err)
		} else {
			log.Info("reloaded the " + p.Name + "; new logins use them")
		}
	}
}

// reload goes on after an error: the parts do not depend on each other.
func reload(parts []Reloadable, log *slog.Logger) {
	var reloaded, failed []string
	for _, p := range parts {
		if err := p.Reload(); err != nil {
			log.Error("SIGHUP: cannot reload the "+p.Name+"; keeping the previous ones", "error", err)
			failed = append(failed, p.Name)
		} else {
			reloaded = append(reloaded, p.Name)
		}
	}
	log.Info("SIGHUP: reload finished; settings other than certificates and secrets need a restart",
		"reloaded", strings.Join(reloaded, ", "), "failed", strings.Join(failed, ", "))
}
