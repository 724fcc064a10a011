package lockstate

import (
	"strings"

	"gopherwood/internal/coord/locks/locknode"
)

// How long a UUID is, and what Curator and go-zookeeper put before it.
const (
	uuidLen   = len("0f8fad5b-d9cb-469f-a165-70867728950e")
	hexLen    = len("0f8fad5bd9cb469fa16570867728950e")
	protected = "_c_"
)

// isUUID says whether a place's own part is a UUID, which tells it from all others.
func (p *place) isUUID() bool {
	id := strings.TrimPrefix(p.own, protected)
	return len(id) == hexLen && locknode.IsHex(id) || len(id) == uuidLen && id[8] == '-' && id[23] == '-' && locknode.IsHex(id[:8]) && locknode.IsHex(id[24:])
}

const goZooKeeper = "go-zookeeper"

// Others who have Curator's names for their locks.
var (
	byGo    = []string{goZooKeeper}
	byKazoo = []string{"kazoo with Curator's names"} // docs/guides/locks.md says how
	byHand  = []string{"custom application code"}
)

// makers are those whose recipe may have made a place, as far as its name says.
func (p *place) makers() []string {
	if p.Family != locknode.CuratorLock {
		return p.By
	}
	id, marked := strings.CutPrefix(p.own, protected)
	switch {
	case marked && len(id) == hexLen:
		return byGo
	case marked:
		return p.By
	case p.isUUID():
		return byKazoo
	}
	return byHand
}
