package shell

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"gopherwood/client"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/concurrent"
	hosts "gopherwood/internal/platform/member"
)

// errTwoLeaders is the outcome of status when the servers do not belong together.
var errTwoLeaders = errors.New("split brain: there are several leaders, so the servers belong to different ensembles; `gopherwood cluster doctor` shows which")

func newStatusCmd() *cobra.Command {
	s := &Shell{}
	return s.command("status", "Show each server's role, zxid, lag and connections",
		`Uses the four-letter words srvr, mntr and conf, so it works without a quorum and against ZooKeeper. Members
whose client addresses conf lists are queried too. Words that a server has disabled leave gaps.

LAG is the approximate number of transactions behind the leader. LATENCY is min/avg/max in milliseconds. `+
			"Exits with 8 if no server is serving, and with 1 if there are several leaders.", cobra.NoArgs, s.status)
}

func (s *Shell) status(cmd *cobra.Command, _ []string) error {
	servers, _, err := client.ParseServers(s.Server)
	if err = cmp.Or(err, cliutil.CheckTimeout(s.timeout)); err != nil {
		return cliutil.UsageError{Err: err}
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), s.timeout)
	defer cancel()
	secure, err := s.tls.Config()
	if err != nil {
		return err
	}
	e := inspect(ctx, servers, secure)
	switch err := s.emit(cmd.OutOrStdout(), e, e.writeText); {
	case err != nil:
		return err
	case e.Serving == 0 && e.hasFullPort():
		return fmt.Errorf("%w new clients; see gopherwood cluster doctor", cliutil.ErrNoQuorum)
	case e.Serving == 0:
		return cliutil.ErrNoQuorum
	case e.leaders > 1:
		return errTwoLeaders
	}
	return nil
}

// overview is what status found out.
type overview struct {
	Leader  string    `json:"leader,omitempty"` // address
	Serving int       `json:"serving"`
	Members []*member `json:"members"`

	leader  *member
	leaders int
}

// member is one server. Fields that it did not tell are nil or "".
type member struct {
	Address     string `json:"address"`
	ID          string `json:"id,omitempty"`
	Role        string `json:"role"` // leader, follower, observer, standalone; "not serving", "port full", "down"
	Zxid        string `json:"zxid,omitempty"`
	Lag         *int64 `json:"lag,omitempty"`
	Connections *int64 `json:"connections,omitempty"`
	Outstanding *int64 `json:"outstanding,omitempty"`
	Nodes       *int64 `json:"nodes,omitempty"`
	Watches     *int64 `json:"watches,omitempty"`
	Synced      *int64 `json:"syncedFollowers,omitempty"` // the leader's
	Latency     string `json:"latencyMs,omitempty"`       // min/avg/max
	Version     string `json:"version,omitempty"`
	DiskFull    bool   `json:"diskFull,omitempty"`
	Error       string `json:"error,omitempty"`

	zxid  int64
	peers []string // client addresses of other members, from conf
}

func (m *member) isServing() bool { return m.Error == "" && m.Role != "" && m.Role != notServingRole }

const (
	notServingRole = "not serving"
	fullRole       = "port full"
)

// inspect asks all servers, and then those that they name, at the same time.
func inspect(ctx context.Context, servers []string, secure *tls.Config) *overview {
	e := &overview{Members: askAll(ctx, servers, secure)}
	var more []string
	for _, m := range e.Members {
		for _, p := range m.peers {
			if !slices.Contains(more, p) && !slices.Contains(servers, p) {
				more = append(more, p)
			}
		}
	}
	for _, m := range askAll(ctx, more, secure) {
		known := slices.ContainsFunc(e.Members, func(x *member) bool { return m.ID != "" && x.ID == m.ID }) // under another name
		if !known {
			e.Members = append(e.Members, m)
		}
	}
	e.compare()
	return e
}

func askAll(ctx context.Context, servers []string, secure *tls.Config) []*member {
	return concurrent.Map(servers, func(server string) *member { return ask(ctx, server, secure) })
}

// ask asks one server, with TLS unless secure is nil.
func ask(ctx context.Context, server string, secure *tls.Config) *member {
	m := &member{Address: server}
	word := func(w string) (string, error) {
		ctx, cancel := context.WithTimeout(ctx, cliutil.WordTimeout)
		defer cancel()
		return client.FourLetterWordTLS(ctx, server, w, secure)
	}
	srvr, err := word("srvr")
	why, isFull := wire.ParseLimitNotice([]byte(srvr))
	switch {
	case err != nil:
		m.Role, m.Error = "down", reason(err)
		return m
	case strings.Contains(srvr, "not currently serving"):
		m.Role = notServingRole
	case isFull:
		m.Role, m.Error = fullRole, "its client port refuses further connections: "+why
		return m
	case srvr == "":
		m.Role, m.Error = notServingRole, "no answer to srvr"
	default:
		m.readSrvr(srvr)
	}
	if mntr, err := word("mntr"); err == nil {
		m.readMntr(mntr)
	}
	if conf, err := word("conf"); err == nil {
		m.readConf(conf)
	}
	return m
}

// reason is what went wrong with a connection, without the address and the wrapping.
func reason(err error) string {
	if ne, ok := errors.AsType[net.Error](err); ok && ne.Timeout() {
		return "no answer"
	}
	for inner := errors.Unwrap(err); inner != nil; inner = errors.Unwrap(err) {
		err = inner
	}
	return err.Error()
}

// readSrvr reads lines of "Name: value".
func (m *member) readSrvr(text string) {
	said := wire.WordFields(text, ": ")
	m.Version, _, _ = strings.Cut(said["Zookeeper version"], ",")
	if i := strings.Index(m.Version, "-"); i > 0 && len(m.Version)-i > 40 { // a commit's hash
		m.Version = m.Version[:i]
	}
	m.Role, m.Zxid, m.Latency = said["Mode"], said["Zxid"], said["Latency min/avg/max"]
	m.Connections, m.Outstanding = number(said["Connections"]), number(said["Outstanding"])
	m.Nodes = number(said["Node count"])
	if z, err := strconv.ParseInt(strings.TrimPrefix(m.Zxid, "0x"), 16, 64); err == nil {
		m.zxid = z
	}
}

// readMntr reads lines of "zk_name\tvalue".
func (m *member) readMntr(text string) {
	said := wire.WordFields(text, "\t")
	m.Watches, m.Synced = number(said["zk_watch_count"]), number(said["zk_synced_followers"])
	m.DiskFull = said["zk_disk_full"] == "1"
}

// readConf reads the server's id and where the others take clients: lines like
// "server.2=host:2888:3888:participant;host:2181".
func (m *member) readConf(text string) {
	m.ID = wire.WordFields(text, "=")["serverId"]
	for _, found := range serverLine.FindAllStringSubmatch(text, -1) {
		if line, err := hosts.ParseLine("1", found[1]+found[2]); err == nil && line.ClientPort != 0 {
			m.peers = append(m.peers, line.ClientAddr())
		}
	}
}

// serverLine leaves out what only ZooKeeper's lines may have: an ID of any size, and further addresses behind "|".
var serverLine = regexp.MustCompile(`(?m)^server\..*?=([^|;\n]*)[^;\n]*(;.*)`)

func number(s string) *int64 {
	n, err := strconv.ParseInt(strings.TrimSpace(s), 10, 64)
	if err != nil {
		return nil
	}
	return &n
}

// compare finds the leader and how far the others are behind it.
func (e *overview) compare() {
	for _, m := range e.Members {
		if m.isServing() {
			e.Serving++
		}
		if m.Role == "leader" || m.Role == "standalone" && len(e.Members) == 1 {
			e.leader, e.Leader = m, m.Address
			e.leaders++
		}
	}
	leader := e.leader
	for _, m := range e.Members {
		if leader == nil || !m.isServing() || m.Role == "standalone" && m != leader {
			continue
		}
		// ZooKeeper's zxids count within an epoch, kept in the upper half; ours are one count.
		if m.zxid>>32 == leader.zxid>>32 || strings.Contains(leader.Version, "gopherwood") {
			m.Lag = new(max(0, leader.zxid-m.zxid))
		}
	}
}

func (e *overview) writeText(w io.Writer) {
	t := cliutil.NewTable(w, "SERVER\tROLE\tZXID\tLAG\tCONNS\tQUEUED\tNODES\tWATCHES\tLATENCY")
	names := e.names()
	for i, m := range e.Members {
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", names[i], m.Role, cliutil.OrDash(m.Zxid), show(m.Lag), show(m.Connections),
			show(m.Outstanding), show(m.Nodes), show(m.Watches), cliutil.OrDash(shortLatency(m.Latency)))
	}
	t.Flush()
	fmt.Fprintln(w, strings.Join(append(e.remarks(), e.summary()), "\n"))
}

// maxName is how long a server's name may be in a table that fits into 100 columns.
const maxName = 30

// names are the members' addresses for the table. Of long ones, as Kubernetes makes them, only the first label is shown
// if that tells them apart.
func (e *overview) names() []string {
	full, short := make([]string, len(e.Members)), make([]string, len(e.Members))
	long := false
	for i, m := range e.Members {
		full[i], short[i] = m.Address, m.Address
		long = long || len(m.Address) > maxName
		host, port, err := net.SplitHostPort(m.Address)
		if label, _, ok := strings.Cut(host, "."); ok && err == nil && net.ParseIP(host) == nil {
			short[i] = label + ".…:" + port
		}
	}
	if unique := slices.Compact(slices.Sorted(slices.Values(short))); !long || len(unique) < len(short) {
		return full
	}
	return short
}

// remarks is what has no column, or it would not fit into a terminal: versions, and what is wrong.
func (e *overview) remarks() []string {
	var lines, versions []string
	on := map[string][]string{}
	for _, m := range e.Members {
		if m.Version != "" {
			if on[m.Version] == nil {
				versions = append(versions, m.Version)
			}
			on[m.Version] = append(on[m.Version], m.Address)
		}
		if m.Error != "" {
			lines = append(lines, m.Address+": "+m.Error)
		}
		if m.DiskFull {
			lines = append(lines, m.Address+": its disk is full, and writes and new sessions wait until there is space")
		}
	}
	if len(versions) == 1 {
		return append(lines, "version "+versions[0])
	}
	for _, v := range versions {
		lines = append(lines, "version "+v+" on "+strings.Join(on[v], ", "))
	}
	return lines
}

// shortLatency is min/avg/max with one decimal at most.
func shortLatency(text string) string {
	parts := strings.Split(text, "/")
	for i, p := range parts {
		if f, err := strconv.ParseFloat(p, 64); err == nil {
			parts[i] = strconv.FormatFloat(math.Round(f*10)/10, 'f', -1, 64)
		}
	}
	return strings.Join(parts, "/")
}

// summary is the ensemble in a sentence.
func (e *overview) summary() string {
	s := fmt.Sprintf("%d of %d serve", e.Serving, len(e.Members))
	switch {
	case e.leader != nil && e.leader.Role == "standalone":
		return s + ", standalone"
	case e.leader != nil && e.leader.Synced != nil:
		return s + fmt.Sprintf(", leader %s with %d synced followers", e.Leader, *e.leader.Synced)
	case e.leader != nil:
		return s + ", leader " + e.Leader
	case e.Serving > 0:
		return s + ", the leader is not in --server"
	case e.hasFullPort():
		return s + ": a client port is full"
	}
	return s + ": no quorum"
}

func (e *overview) hasFullPort() bool {
	return slices.ContainsFunc(e.Members, func(m *member) bool { return m.Role == fullRole })
}

func show(n *int64) string {
	if n == nil {
		return "-"
	}
	return strconv.FormatInt(*n, 10)
}
