package preflight

import (
	"context"
	"fmt"
	"net"
	"slices"

	"gopherwood/internal/coord/migration/migrate"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
)

// Method is the step that is checked.
type Method string

// The methods.
const (
	ByReconfig Method = "reconfig"
	ByStopping Method = "stopping"
	Back       Method = "back"
)

// maxStandbyID is the highest ID of a ZooKeeper that can become a standby.
const maxStandbyID = 255

// Check is one new server's view of a step. All fields but Gone and Closed are required.
type Check struct {
	Method   Method
	ID       uint64 // of this server
	Leads    bool   // the leader checks what is the same for all
	Settings Settings

	Old        member.Lines    // ZooKeeper's servers, with their client addresses
	Gone       map[uint64]bool // those of them that are not tested
	Own        member.Line     // this server's line in ZooKeeper's next configuration
	Configured member.Lines    // the new servers, as this one's configuration lists them
	Members    []uint64        // the actual members, sorted
	Closed     error           // why no old server could log in here

	Network migrate.Network
	// AskToCall is standby.Standby.AskToCall.
	AskToCall func(old, own member.Line, election bool) (net.Addr, error)
	// CheckMembers returns nil if the set of old voters is known for certain.
	CheckMembers func() error
	// Walk gives the state to a sink.
	Walk func(tree.ForeignSink) error
	// HasSession reports whether a session that ZooKeeper has opened before the call is in the state.
	HasSession func(id int64) (bool, error)
	// CanAuthenticate reports whether clients here can authenticate with a scheme.
	CanAuthenticate func(scheme string) bool
}

type findings []Finding

func (f *findings) add(s Severity, remedy, format string, args ...any) {
	*f = append(*f, Finding{Severity: s, Text: fmt.Sprintf(format, args...), Remedy: remedy})
}

// Run tests everything. It changes nothing but for a short session at each old server.
func (c *Check) Run(ctx context.Context) *Report {
	all := findings{}
	if c.Method == ByReconfig {
		all = append(all, c.checkOwnLines()...)
	}
	if len(all) == 0 {
		all = append(all, c.checkNetwork(ctx)...)
	}
	if c.Leads && c.Method != Back {
		all = append(all, slices.Concat(c.checkOldLines(), c.checkData(), c.checkSessions(ctx))...)
	}
	return &Report{Server: c.ID, Findings: all, Settings: c.Settings}
}

// checkOwnLines checks the configuration lines that ZooKeeper will get for the new servers.
func (c *Check) checkOwnLines() (f findings) {
	if c.Own.Host == "" || c.Own.Unspecified() {
		f.add(Error, "put its host name there, and set quorumListenOnAllIPs=true to listen on all interfaces",
			"server %d lists itself without an address that ZooKeeper could connect to", c.ID)
	}
	if listed := c.Configured.IDs(); !slices.Equal(listed, c.Members) {
		f.add(Error, "correct its server.N lines, and restart it", "server %d lists the servers %v, but the members are %v", c.ID, listed, c.Members)
	}
	if c.Closed != nil {
		f.add(Error, "", "ZooKeeper's servers could not authenticate to server %d: %v", c.ID, c.Closed)
	}
	return f
}

// checkOldLines checks ZooKeeper's configuration.
func (c *Check) checkOldLines() (f findings) {
	if len(c.Gone) == 0 {
		if err := c.CheckMembers(); err != nil {
			f.add(Error, "", "ZooKeeper's membership cannot be determined: %v", err)
		}
	}
	for _, id := range c.Old.IDs() {
		switch l := c.Old[id]; {
		case l.Unspecified():
			f.add(Error, "list all old servers in follow, or put the host's name into its server.N line", "ZooKeeper's server %d is listed as %s", id, l.Host)
		case c.Method == ByReconfig && (id == 0 || id > maxStandbyID):
			f.add(Error, `use "migrate switch --by-stopping"`, "ZooKeeper's server %d can't become a standby: its myid is not from 1 to %d", id, maxStandbyID)
		case l.ClientAddr() == "" && !c.Gone[id]:
			f.add(Unverified, "add its client address to follow", "the settings of ZooKeeper's server %d (%s), whose client port is unknown; it can't be watched for split brain either", id, l.Host)
		}
	}
	return f
}
