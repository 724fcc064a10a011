package shell

import (
	"context"

	"github.com/spf13/cobra"

	"gopherwood/client"
)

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
