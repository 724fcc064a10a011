package migrate

import (
	"strings"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// Summary describes the imported data.
type Summary struct {
	From         string         `json:"from"`
	Zxid         int64          `json:"-"`            // of the last transaction
	Transactions int            `json:"transactions"` // of the log, after the snapshot
	Nodes        int            `json:"nodes"`
	Bytes        int64          `json:"bytes"` // of data
	Sessions     int            `json:"sessions"`
	Ephemerals   int            `json:"ephemerals"`
	Containers   int            `json:"containers"`
	TTLs         int            `json:"ttls"`
	Quotas       int            `json:"quotas"`
	Schemes      map[string]int `json:"schemes"`          // of ACLs: how many znodes have an entry of each
	Digest       bool           `json:"digest"`           // ZooKeeper's digest was compared, and matches
	LoadMs       int64          `json:"loadMs,omitempty"` // time to transfer and load the snapshot
	Notes        []string       `json:"notes,omitempty"`
}

// summarize counts what is in a tree.
func summarize(c *reading, notes []string) *Summary {
	s := &Summary{
		From: c.src.Name, Zxid: c.last, Transactions: c.txns, Digest: c.im.Exact(), Schemes: map[string]int{}, Notes: append(notes, c.notes...),
	}
	_ = c.tree.Foreign(s) // it has no errors
	return s
}

// Session implements tree.ForeignSink.
func (s *Summary) Session(int64, int32) error {
	s.Sessions++
	return nil
}

// Node implements tree.ForeignSink.
func (s *Summary) Node(n *tree.Foreign) error {
	s.Nodes++
	s.Bytes += int64(len(n.Data))
	if strings.HasPrefix(n.Path, "/zookeeper/quota/") && zk.Base(n.Path) == "zookeeper_limits" {
		s.Quotas++
	}
	switch owner := tree.ForeignOwner(n.Stat.EphemeralOwner); {
	case owner.Container():
		s.Containers++
	case owner.TTL() != 0:
		s.TTLs++
	case owner != 0:
		s.Ephemerals++
	}
	for i, a := range n.ACL {
		if a.ID != zk.WorldAnyone && (i == 0 || a.ID.Scheme != n.ACL[i-1].ID.Scheme) {
			s.Schemes[a.ID.Scheme]++
		}
	}
	return nil
}
