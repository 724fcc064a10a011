package textdiff

const (
	// MaxValueBytes bounds each of the values that are compared.
	MaxValueBytes = 1 << 20
	// MaxLines bounds the lines of a diff.
	MaxLines = 2000
)
