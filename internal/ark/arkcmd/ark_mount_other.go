//go:build !linux

package arkcmd

import (
	"errors"

	"github.com/spf13/cobra"

	"gopherwood/internal/ark/client/mount"
)

func (*hostFlags) runAgent(*cobra.Command) error {
	return errors.New("the local API needs Linux; use the Go package, or ark get and ark put")
}

// run explains that this system cannot mount.
func (*mountFlags) run(_ *cobra.Command, dir string) error {
	_, err := mount.Check(dir)
	return err
}
