package shell

import (
	"context"
	"errors"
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

// inquire asks the servers why there is no answer, shortly before the deadline of ctx: a reason that is asked for
// afterwards would come late. explain has to be called. It ends the inquiry, and adds the reason to an error of time.
func (s *Shell) inquire(ctx context.Context) (explain func(error) error) {
	deadline, _ := ctx.Deadline()
	ctx, stop := context.WithCancel(ctx)
	found := make(chan []string, 1) // servers whose disks are full
	go func() {
		var full []string
		defer func() { found <- full }()
		if !concurrent.Sleep(ctx, time.Until(deadline)-min(s.timeout/4, askBefore)) {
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
	return func(err error) error {
		defer stop()
		if !isLate(err) {
			return err
		}
		const effect = ", and writes and new sessions wait until there is space"
		switch full := <-found; { // at once: the time is over
		case len(full) == 1:
			return &cliutil.LateError{Err: err, Why: "the disk of " + full[0] + " is full" + effect}
		case len(full) > 1:
			servers := strings.Join(full, " and ")
			return &cliutil.LateError{Err: err, Why: "the disks of " + servers + " are full" + effect}
		}
		return err
	}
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
		return s.inquire(closing)(err)
	}
	return err
}
