package transfer

import (
	"io/fs"
	"testing"

	"golang.org/x/sys/unix"
)

// unprivileged is a file of a user who may not give it away.
type unprivileged struct{ bits uint32 }

func (*unprivileged) chown(int, int) error   { return unix.EPERM }
func (*unprivileged) setTime(metadata) error { return nil }
func (*unprivileged) xattrs() xattrFile      { return xattrFile{} }

func (u *unprivileged) chmod(bits uint32) error {
	u.bits = bits
	return nil
}

func TestSetuidNeedsTheOwner(t *testing.T) {
	var warning error
	d := &localDestination{report: &report{options: Options{Privileged: true, Warn: func(err error) { warning = err }}}}
	f := &unprivileged{}
	err := d.apply(f, metadata{mode: fs.ModeSetuid | fs.ModeSetgid | 0o755}, location{root: "file"})
	if err != nil || f.bits != 0o755 || warning == nil {
		t.Errorf("got mode %o, error %v, warning %v", f.bits, err, warning)
	}
}
