package cutover

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"gopherwood/internal/member"
	"gopherwood/internal/ops/adminserver"
)

// Migration is the two sides of a live migration. All fields are required.
type Migration struct {
	Ensemble  Ensemble
	ZooKeeper ZooKeeper
	Out       io.Writer // progress, and instructions for the operator
}

// Ensemble is the admin API of the Gopherwood servers. After an error a step may have been taken or not.
type Ensemble interface {
	// Status is the leader's status, or else that of any member, with the standby servers of all members.
	Status(ctx context.Context) (*adminserver.Migration, error)
	// Step posts a step, such as "/join", to the leader. It may run concurrently with Status.
	Step(ctx context.Context, step string, query url.Values) (*adminserver.Migration, error)
	// SendRest streams the end of a standalone ZooKeeper's log to the leader, which then takes over. It may call write
	// more than once.
	SendRest(ctx context.Context, write func(io.Writer) error) (*adminserver.Migration, error)
	// Members are all servers that the operator has named.
	Members() ([]Member, error)
	// Alive are the members that answer, or all if none does.
	Alive(ctx context.Context) ([]Member, error)
}

// Member is one Gopherwood server.
type Member interface {
	// Status is the server's own status. It times out within seconds.
	Status(ctx context.Context) (*adminserver.Migration, error)
	// Backup writes the server's state without asking for a quorum.
	Backup(ctx context.Context, w io.Writer) error
}

// ZooKeeper is the old servers.
type ZooKeeper interface {
	// Reconfig replaces the members, as a client of addrs. members are server.N lines, separated by commas.
	Reconfig(ctx context.Context, addrs []string, members string) error
	// Srvr is a server's response to the four-letter word srvr; "" if there is none.
	Srvr(ctx context.Context, server member.Line) string
	// IsDown reports whether a server is certainly not running. An unreachable one is not down.
	IsDown(server member.Line) bool
	// OpenLog opens the transaction log of a standalone server, by its dataDir or zoo.cfg.
	OpenLog(path string) (Log, error)
}

// Log writes the transactions from a zxid on, and returns the last zxid in the log.
type Log func(from int64, w io.Writer) (last int64, err error)

// Hook stops or starts one of ZooKeeper's servers. env has further variables for it, as NAME=value. Where a Hook is
// nil, the operator does that by hand.
type Hook func(ctx context.Context, server member.Line, env ...string) error

// Gone lists the servers that the operator declares gone for certain, as "2,3".
type Gone string

func (g Gone) has(id uint64) bool {
	return slices.Contains(strings.Split(string(g), ","), strconv.FormatUint(id, 10))
}

// UsageError is a missing or malformed option.
type UsageError struct{ error }

func usagef(format string, args ...any) error { return UsageError{fmt.Errorf(format, args...)} }

func indent(lines string) string {
	return "  " + strings.TrimSpace(strings.ReplaceAll(lines, "\n", "\n  ")) + "\n"
}

// sleep waits for d. It returns false if the context ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
