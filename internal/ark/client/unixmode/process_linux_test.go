package unixmode

import (
	"syscall"
	"testing"
)

func TestUmaskIsCurrent(t *testing.T) {
	before := syscall.Umask(0o027)
	defer syscall.Umask(before)
	if got := Umask(); got != 0o027 || initialUmask != uint32(before) {
		t.Errorf("umask %o, and %o at the start", got, initialUmask)
	}
}
