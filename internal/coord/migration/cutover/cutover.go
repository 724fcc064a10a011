package cutover

import (
	"context"
	"io"
	"net/url"
	"time"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/migration/preflight"
	"gopherwood/internal/platform/member"
)

// Migration is the two sides of a live migration. Its commands are Switch, Back, BackByFiles, Undo and Finish. They call
// the interfaces from several goroutines at a time, and have ended all of them when they return. After its context has
// ended, a command may make a few more calls to clean up, with a context of their own.
type Migration struct {
	Ensemble  Ensemble
	ZooKeeper ZooKeeper
	Backups   Backups   // only Back and BackByFiles need it
	Out       io.Writer // progress, preflight findings, and instructions for the operator
	// OnFindings, if set, also gets the preflight findings that are printed to Out.
	OnFindings func([]preflight.Finding)
	Options
}

// Options say how a command does its work. Each command ignores those that are for another.
type Options struct {
	DryRun  bool
	Gone    Gone              // servers that are certainly not running, and are neither stopped nor started
	Configs []ZooKeeperConfig // of the old servers, as far as the operator has given them
	// Stop and Start are for Switch with ByStopping, where Start undoes Stop after a cutover that certainly failed, and
	// for Back, where they get the original server.N lines as ZK_SERVERS.
	Stop, Start Hook

	ByStopping bool          // Switch stops ZooKeeper's servers instead of sending a reconfig
	Log        string        // for that, the dataDir or zoo.cfg of a standalone ZooKeeper
	Timeout    time.Duration // for that, how long the servers may take to stop
	ByHand     bool          // Back tells the operator to restart the servers, if that is needed and there are no hooks
	Force      bool          // Finish goes on even if that disconnects clients, or an old server leads
	Files      ExportDir     // what BackByFiles writes
}

// Ensemble is the admin API of the Gopherwood servers. After an error a step may have been taken or not.
type Ensemble interface {
	// Status is the leader's status, or else that of any member, with Standby, Departed and Refused of all members.
	Status(ctx context.Context) (*adminserver.Migration, error)
	// Step posts a step to the leader: "/join", "/switch", "/back", "/lead" or "/finish". It waits out an election.
	Step(ctx context.Context, step string, query url.Values) (*adminserver.Migration, error)
	// SendRest streams the end of a standalone ZooKeeper's log to the leader, which then takes over. It may call write
	// more than once.
	SendRest(ctx context.Context, write func(io.Writer) error) (*adminserver.Migration, error)
	// Members are the servers whose admin ports are known, whether they answer or not.
	Members() ([]Member, error)
	// Connected are the IDs of the members that the leader is in contact with, and its own.
	Connected(ctx context.Context) ([]uint64, error)
}

// Member is one Gopherwood server.
type Member interface {
	// Status is the server's own status. It times out within seconds.
	Status(ctx context.Context) (*adminserver.Migration, error)
	// Backup writes the server's state without asking for a quorum.
	Backup(ctx context.Context, w io.Writer) error
	// Preflight posts /migration/preflight.
	Preflight(ctx context.Context, query url.Values) (*preflight.Report, error)
}

// ZooKeeper is the old servers.
type ZooKeeper interface {
	// Reconfig replaces the members, as a client of addrs. members are server.N lines, separated by commas.
	Reconfig(ctx context.Context, addrs []string, members string) error
	// Srvr is a server's response to the four-letter word srvr; "" if there is none.
	Srvr(ctx context.Context, server member.Line) string
	// IsDown reports whether a server is certainly not running. An unreachable one is not down.
	IsDown(server member.Line) bool
	// ReadLog writes the log of a standalone server, given its dataDir or zoo.cfg, from a zxid on. It returns the last.
	ReadLog(path string, from int64, w io.Writer) (last int64, err error)
	// Inspect opens a session on one server, asking for a session timeout, and closes it again.
	Inspect(ctx context.Context, server member.Line, sessionTimeout time.Duration) (Inspection, error)
	// Access tests what Reconfig would be allowed to do, with requests that can't succeed.
	Access(ctx context.Context, addrs []string) (Access, error)
}

// Inspection is what a session shows of one ZooKeeper server.
type Inspection struct {
	ReconfigEnabled bool
	SessionTimeout  time.Duration // as negotiated; 0: unknown
}

// Access is what ZooKeeper's leader allows. The zero value allows a reconfig.
type Access struct {
	// Write is nil if the credentials may write /zookeeper/config; else zk.ErrNoAuth, zk.ErrAuthFailed or another error.
	Write error
	// Reconfig is nil if the leader accepts a reconfig; else zk.ErrReconfigDisabled, zk.ErrReconfigInProgress or another
	// error.
	Reconfig error
	// SkipACL is true if the leader ignores ACLs. SkipACLUnknown is true if the ACL of /zookeeper/config hides that.
	SkipACL, SkipACLUnknown bool
}

// Hook stops or starts one of ZooKeeper's servers. env has further variables for it, as NAME=value. Where a Hook is
// nil, the operator does that by hand.
type Hook func(ctx context.Context, server member.Line, env ...string) error

// Backups is where a rollback keeps its backup.
type Backups interface {
	// Check is nil if a backup can be stored. It leaves nothing behind.
	Check() error
	// Save stores and verifies what write produces, and returns its name for the operator. A later Save replaces the
	// backup of an earlier one, unless it fails.
	Save(write func(io.Writer) error) (name string, err error)
}
