//go:build !linux

package arkcmd

import (
	"github.com/spf13/cobra"

	"gopherwood/internal/ark/mount"
)

// run explains that this system cannot mount.
func (*mountFlags) run(_ *cobra.Command, dir string) error {
	_, err := mount.Check(dir)
	return err
}
