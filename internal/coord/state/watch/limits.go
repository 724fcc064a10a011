package watch

// The approximate memory of a record, and of a path besides its name, each with its share of a map.
const recordBytes, entryBytes = 64, 80

// Bounds.
const (
	// DefaultPerWatcher is how many paths one watcher may watch unless Options says otherwise.
	DefaultPerWatcher = 1 << 20

	// DefaultTotal is how many records a table holds unless Options says otherwise.
	DefaultTotal = 8 << 20

	// Batch is the best number of paths for one Add.
	Batch = 32

	// bucketsPerPath is the least size of the hash table for each path. Most lookups then read no other path's entry.
	bucketsPerPath = 2

	// maxDoubled is the length up to which a slice doubles when it is full.
	maxDoubled = 1 << 17
)
