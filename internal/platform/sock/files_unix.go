//go:build unix

package sock

import "syscall"

// FileLimit is how many descriptors the process may have open, sockets included.
func FileLimit() int {
	var r syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &r) != nil {
		return noFileLimit
	}
	return int(min(uint64(r.Cur), noFileLimit))
}

// noFileLimit stands for any higher limit, and for none.
const noFileLimit = 1 << 30
