package server

import (
	"net"
	"syscall"
	"testing"
)

func TestOnlyABrokenListenerEndsAccepting(t *testing.T) {
	for err, want := range map[error]bool{
		syscall.EMFILE: true, syscall.EPROTO: true, syscall.EHOSTUNREACH: true, syscall.EPERM: true,
		syscall.EINVAL: false, net.ErrClosed: false,
	} {
		if got := isTemporary(&net.OpError{Op: "accept", Err: err}); got != want {
			t.Errorf("%v: temporary is %v", err, got)
		}
	}
}
