package namespace

const (
	// MaxName and MaxTarget are the bytes of a name and of what a symbolic link points to, as on Linux.
	MaxName   = 255
	MaxTarget = 4095
	// MaxFollow is how many symbolic links one path may lead through, as on Linux.
	MaxFollow = 40
	// ModeBits are the permission, setuid, setgid and sticky bits, as in chmod(2).
	ModeBits = 0o7777
	// MaxModifiedNs is the last nanosecond of a millisecond.
	MaxModifiedNs = 999_999
	// MaxStripe is how many chains a file is spread over.
	MaxStripe = 1024
)
