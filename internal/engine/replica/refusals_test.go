//go:build linux

package replica

import (
	"errors"
	"slices"
	"syscall"
	"testing"
	"time"

	"gopherwood/internal/platform/vfs"
)

// On an old kernel, in a strict container or on an odd filesystem a replica starts, writes, and has it after a restart.
func TestWhereTheKernelRefuses(t *testing.T) {
	t.Parallel()
	refused := map[string][]string{"everything": vfs.Refusable()}
	for _, call := range vfs.Refusable() {
		refused[call] = []string{call}
	}
	for name, calls := range refused {
		for _, errno := range []syscall.Errno{syscall.EINVAL, syscall.ENOSYS, syscall.EPERM} {
			t.Run(name+"/"+errno.Error(), func(t *testing.T) {
				c := Config{Dir: t.TempDir(), ServerID: 1, Tick: 5 * time.Millisecond, FS: vfs.Refusing(func(call string) error {
					if slices.Contains(calls, call) {
						return errno
					}
					return nil
				})}
				for want := uint64(1); want <= 3; want++ {
					r, err := Start(c, &sum{})
					if err != nil {
						t.Fatal(err)
					}
					got, err := r.Do(within(t), number(1))
					if got != any(want) || err != nil {
						t.Errorf("start %d: %v, %v", want, got, err)
					}
					if want == 2 {
						err = r.Snapshot(within(t))
					}
					if err := errors.Join(err, r.Close()); err != nil {
						t.Error(err)
					}
				}
			})
		}
	}
}
