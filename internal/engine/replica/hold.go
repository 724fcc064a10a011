package replica

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/membership"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/member"
)

// hold keeps a seeded server from serving until a majority of its configured voters has joined it. Several servers of one
// list may have been seeded, each as the only voter of an ensemble of its own. A server joins one ensemble only, so at most
// one of them gets a majority.
//
// The node enforces it (node.Config.Hold); this type ends it, and says what it waits for. It belongs to the loop goroutine.
type hold struct {
	cfg      *Config
	refusals *refusals
	up       map[member.ID]bool // the loop's
	logged   string             // the last reason in the log
	loggedAt time.Time
}

// needed reports whether the server starts with a hold. One that was restored or recovered does not: it is meant to serve
// when the others are lost, and fencing settles its rivalries. Nor does an ensemble of one whose list was edited to make
// it grow. It is called once the lists are open.
func (h *hold) needed(d *datadir.Dir) bool {
	id, own := &d.ID, &d.Local.Servers
	grows := own.Base != nil && !h.othersVote(own.Base)
	return id.IsSoleFirst() && !lineage.IsRebuilt(id.ClusterID) && h.othersVote(own.List) && !grows
}

// othersVote reports whether a list has a voter other than this server.
func (h *hold) othersVote(list membership.List) bool {
	return slices.ContainsFunc(list.IDs(), func(server uint16) bool {
		return server != h.cfg.ServerID && list[server].Role == membership.Voter
	})
}

// voters are the configured ones.
func (h *hold) voters() []peer.Member {
	return slices.DeleteFunc(h.cfg.members(), func(m peer.Member) bool { return m.Observer })
}

// step ends the hold if enough voters have joined, and otherwise logs why it lasts.
func (h *hold) step(n *node.Node) {
	if n.Populate(h.voters()) == nil {
		h.cfg.Logger.Info("a majority of the configured voters has joined this server; the ensemble is now serving")
		return
	}
	if why := h.reason(n); why != h.logged || time.Since(h.loggedAt) > formLogEvery {
		h.logged, h.loggedAt = why, time.Now()
		h.cfg.Logger.Warn("this server is not serving yet: " + why)
	}
}

// reason is the cause of the hold and its remedy, for Status.Forming.
func (h *hold) reason(n *node.Node) string {
	voters, foreign := h.voters(), h.refusals.strangers()
	var rivals, absent []uint16
	for _, v := range voters {
		switch {
		case slices.Contains(foreign, v.ServerID):
			rivals = append(rivals, v.ServerID)
		case !h.joined(n, v.ServerID):
			absent = append(absent, v.ServerID)
		}
	}
	parts := []string{fmt.Sprintf("it has the initial data and is waiting until %d of the %d configured voters have replicated it", len(voters)/2+1, len(voters))}
	if len(rivals) > 0 {
		parts = append(parts, fmt.Sprintf("servers %d hold a different import or another ensemble's data: keep the data of "+
			"one server, and restart the others with empty data directories", member.Numbers(rivals)))
	}
	if len(absent) > 0 {
		parts = append(parts, fmt.Sprintf("servers %d have not joined: start them with empty data directories", member.Numbers(absent)))
	}
	return strings.Join(parts, "; ")
}

// joined reports whether a server is this one, or a connected member.
func (h *hold) joined(n *node.Node, server uint16) bool {
	return server == h.cfg.ServerID || slices.ContainsFunc(n.State().Members(), func(m peer.Member) bool {
		return m.ServerID == server && h.up[m.RaftID]
	})
}
