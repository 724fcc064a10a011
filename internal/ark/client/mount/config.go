package mount

import "log/slog"

// Subtype names the file system in the mount table, as fuse.gopherwood. It is the program's name, so that the same type
// works in /etc/fstab.
const Subtype = "gopherwood"

// Config describes a mount.
type Config struct {
	// Dir is the mount point. It is created if it is missing.
	Dir string
	// Source is the first field in the mount table. "mount -a" compares it with /etc/fstab to see what is mounted.
	Source string
	// AllowOther lets users other than the one who mounts access the file system.
	AllowOther bool
	// Flags are the kernel's options, from Options.Flags. They apply in order, after nosuid and nodev.
	Flags []string
	// Replaces names the mount on Dir whose process has died; see Mount.Guard. It stays until this one is ready, so that programs
	// do not write to the directory below.
	Replaces string
	// Permanent keeps Dir covered between processes: this mount replaces one that is there, and is left stale when it
	// stops. Programs then get errors, and never see an empty directory. The caller excludes other processes.
	Permanent bool
	// Logger is required.
	Logger *slog.Logger
}
