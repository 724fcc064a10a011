package sock

import (
	"errors"
	"syscall"
)

// IsReset reports whether err says that the peer has reset the connection. Winsock never returns syscall.ECONNRESET.
// It reports a reset in answer to data that was sent after the peer's close as WSAECONNABORTED.
func IsReset(err error) bool {
	return errors.Is(err, syscall.WSAECONNRESET) || errors.Is(err, syscall.WSAECONNABORTED)
}
