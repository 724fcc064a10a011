package history

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gopherwood/history/change"
)

const reservedPath, configPath = "/zookeeper", "/zookeeper/config"

// isQuotaStats reports whether the servers compute the data at path. They do not record that.
func isQuotaStats(path string) bool {
	return strings.HasPrefix(path, "/zookeeper/quota/") && strings.HasSuffix(path, "/zookeeper_stats")
}

// comparePaths orders a znode before its descendants, and those before its next sibling.
func comparePaths(a, b string) int {
	for i := range min(len(a), len(b)) {
		switch {
		case a[i] == b[i]:
		case a[i] == '/':
			return -1
		case b[i] == '/':
			return 1
		default:
			return cmp.Compare(a[i], b[i])
		}
	}
	return cmp.Compare(len(a), len(b))
}

// sameData reports whether two images of a znode are known to have the same data.
func sameData(a, b *change.Node) bool {
	if a.Excluded || b.Excluded {
		return a.Stat.Mzxid == b.Stat.Mzxid && a.Stat.Version == b.Stat.Version
	}
	return !a.Withheld && !b.Withheld && bytes.Equal(a.Data, b.Data) && (a.Data == nil) == (b.Data == nil)
}

// sameACL reports whether two images of a znode are known to have the same ACL.
func sameACL(a, b *change.Node) bool {
	if a.ACLMasked || b.ACLMasked {
		return a.Stat.Czxid == b.Stat.Czxid && a.Stat.Aversion == b.Stat.Aversion
	}
	return !a.Withheld && !b.Withheld && slices.Equal(a.ACL, b.ACL)
}

func sameKind(a, b *change.Node) bool { return a.Kind == b.Kind && a.TTLMs == b.TTLMs }

// same reports whether two images of a znode are known to be equal, apart from the Stat. Nil is a missing znode.
func same(a, b *change.Node) bool {
	if a == nil || b == nil {
		return a == b
	}
	return sameData(a, b) && sameACL(a, b) && sameKind(a, b) && a.Stat.EphemeralOwner == b.Stat.EphemeralOwner
}

// dataBytes is the size of n's data; n may be nil.
func dataBytes(n *change.Node) int {
	if n == nil {
		return 0
	}
	return len(n.Data)
}

// budget counts the memory that an answer holds.
type budget struct{ used, limit int64 }

// add counts n more bytes, or fewer if n is negative.
func (b *budget) add(n int) error {
	if b.used += int64(n); b.used > b.limit {
		return fmt.Errorf("%w: the answer needs more than %d MiB of memory; choose a smaller subtree or a later point", ErrTooLarge, (b.limit+1)>>20)
	}
	return nil
}

func (c *Client) newBudget() budget { return budget{limit: int64(c.maxHeld)} }
