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

	// MaxXattrName and MaxXattrValue are the bytes of an extended attribute's name and value, as on Linux.
	MaxXattrName  = 255
	MaxXattrValue = 64 << 10
	// MaxXattrs is how many an inode has, and MaxXattrBytes how large their names and values are together.
	MaxXattrs     = 1024
	MaxXattrBytes = 256 << 10
	// MaxLocks is how many locked ranges a file has.
	MaxLocks = 1 << 16

	turnPatienceMs = 1000 // for which an appender that was refused stays next in line

	// What each takes in a snapshot at most, apart from its texts.
	inodeBytes = 128
	itemBytes  = 32

	stampsPerSecond = 1_000_000

	maxHoleRanges = 1024 // of a file, beyond which its holes are not counted
)
