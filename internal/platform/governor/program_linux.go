package governor

import (
	"runtime/debug"
	"slices"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// ReleaseProgram unmaps the pages of the executable, most of which only the start has touched, for example to initialize the servers'
// packages. Those that are used again come back from the page cache. It is best effort.
func ReleaseProgram() {
	self, err := procfs.Self()
	if err != nil {
		return
	}
	program, _ := self.Executable()
	all, _ := self.ProcMaps()
	info, _ := debug.ReadBuildInfo()
	// The loader writes to read-only data of a position-independent executable, and that would be lost.
	unmodified := info != nil && slices.Contains(info.Settings, debug.BuildSetting{Key: "CGO_ENABLED", Value: "0"}) &&
		slices.Contains(info.Settings, debug.BuildSetting{Key: "-buildmode", Value: "exe"})
	for _, m := range all {
		if m.Pathname == program && !m.Perms.Write && (m.Perms.Execute || unmodified) {
			_, _, _ = unix.Syscall(unix.SYS_MADVISE, m.StartAddr, m.EndAddr-m.StartAddr, unix.MADV_DONTNEED)
		}
	}
}
