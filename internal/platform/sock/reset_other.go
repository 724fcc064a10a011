//go:build !windows

package sock

import (
	"errors"
	"syscall"
)

// IsReset reports whether err says that the peer has reset the connection.
func IsReset(err error) bool { return errors.Is(err, syscall.ECONNRESET) }
