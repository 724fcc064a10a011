"""The package's bounds."""

# Of the protocol.
VERSION = 1
REVISION = 3
MAX_ITEMS = 1024  # paths or ranges of a request
MAX_NAMES_BYTES = 1 << 20
MAX_FAREWELL_BYTES = 1 << 20
MAX_POSITION = (1 << 63) - 1

# Of a connection's shared buffer. Both are powers of two.
MIN_BUFFER_BYTES = 256 << 10
MAX_BUFFER_BYTES = 16 << 20

BLOCK_BYTES = 4 << 20  # the most that a file reads ahead, or collects before it writes
MIN_READ_BYTES = 16 << 10  # of a read through a file
DIRECT_BYTES = 1 << 20  # reads and writes of this size bypass a file's own buffer
HOLE_BYTES = 64 << 10  # zeros that a local copy leaves out at a time
SMALL_FILE_BYTES = MIN_BUFFER_BYTES  # files up to this size are copied in batches

MAX_DROPPED_FILES = 64  # that were collected without close, and wait for the end of the program
MAX_IDLE_CONNECTIONS = 32  # of a process; a mount or agent serves as many requests of one user at a time

TIMEOUT_SECONDS = 60.0  # for reconnecting, by default
RETRY_SECONDS = 0.05  # between attempts
GREETING_SECONDS = 2.0  # until a process counts as frozen

# glibc adapts its thresholds only to blocks below 32 MiB.
MAX_UNTRIMMED_BYTES = 16 << 20
