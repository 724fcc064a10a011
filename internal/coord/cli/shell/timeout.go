package shell

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/client"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/concurrent"
)

// askBefore is how long before a command's time is over the servers are asked what is wrong, at most: a quarter of that
// time does, too.
const askBefore = time.Second

// inquiry asks the servers why there is no answer, shortly before a command's time is over: a reason that is asked for
// afterwards would come late.
type inquiry struct {
	stop context.CancelFunc
	full chan []string // servers whose disks are full
}

// inquire begins one. ctx ends with the command's time; explain has to be called.
func (s *Shell) inquire(ctx context.Context) *inquiry {
	return s.inquireAfter(ctx, s.timeout-min(s.timeout/4, askBefore))
}

// inquireAfter begins one that asks after a delay.
func (s *Shell) inquireAfter(ctx context.Context, delay time.Duration) *inquiry {
	ctx, stop := context.WithCancel(ctx)
	q := &inquiry{stop: stop, full: make(chan []string, 1)}
	go func() {
		var full []string
		defer func() { q.full <- full }()
		if !concurrent.Sleep(ctx, delay) {
			return
		}
		servers, _, err := client.ParseServers(s.Server)
		secure, tlsErr := s.tls.Config()
		if err != nil || tlsErr != nil {
			return // the command says so itself
		}
		for _, m := range askAll(ctx, servers, secure) {
			if m.DiskFull {
				full = append(full, m.Address)
			}
		}
	}()
	return q
}

// explain ends the inquiry and gives err the reason that it has found, if it is one of time.
func (q *inquiry) explain(err error) error {
	if !isLate(err) {
		q.stop()
		return err
	}
	defer q.stop()
	full := <-q.full // at once: the time is over
	switch len(full) {
	case 0:
		return err
	case 1:
		return &cliutil.LateError{Err: err, Why: fmt.Sprintf("the disk of %s is full, and writes and new sessions wait until there is space", full[0])}
	}
	return &cliutil.LateError{Err: err, Why: fmt.Sprintf("the disks of %s are full, and writes and new sessions wait until there is space", strings.Join(full, " and "))}
}

// isLate says whether the error is that a command's time was over.
func isLate(err error) bool { return errors.Is(err, context.DeadlineExceeded) }

// withoutDeadline is Shell.with for a command that takes as long as its subtree is large: the timeout applies to
// connecting and to each request.
func (s *Shell) withoutDeadline(cmd *cobra.Command, do action) error {
	c, err := s.connectInTime(cmd.Context(), client.Options{RequestTimeout: s.timeout, MaxReplyBytes: MaxListingBytes})
	if err != nil {
		return err
	}
	s.progress = NewProgress(cmd.ErrOrStderr())
	err = s.blameChroot(cmd.Context(), c, do(cmd.Context(), c))

	patience := s.timeout
	if isLate(err) {
		patience = min(s.timeout/4, askBefore)
	}
	closing, cancel := context.WithTimeout(cmd.Context(), patience)
	defer cancel()
	defer leave(closing, c)
	if isLate(err) {
		return s.inquireAfter(closing, 0).explain(err)
	}
	return err
}
