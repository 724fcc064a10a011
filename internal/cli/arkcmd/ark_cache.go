package arkcmd

import (
	"fmt"

	"gopherwood/internal/ark/database"
)

// cacheSize is the value of --metadata-cache, in bytes.
type cacheSize int64

// Set implements pflag.Value.
func (c *cacheSize) Set(text string) error {
	n, err := parseSize(text)
	if err != nil {
		return err
	}
	if n < database.MinCacheBytes || n > database.MaxCacheBytes {
		return fmt.Errorf("it is out of range; use %dMiB to %dTiB", database.MinCacheBytes>>20, database.MaxCacheBytes>>40)
	}
	*c = cacheSize(n)
	return nil
}

// String implements pflag.Value.
func (c *cacheSize) String() string { return fmt.Sprintf("%dMiB", *c>>20) }

// Type implements pflag.Value.
func (*cacheSize) Type() string { return "size" }
