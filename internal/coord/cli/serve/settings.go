package serve

import (
	"cmp"
	"fmt"
	"log/slog"
	"math"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"gopherwood/internal/coord/config"
	"gopherwood/internal/coord/daemon"
	"gopherwood/internal/coord/zoocfg"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/fstab"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/shellword"
)

const defaultPeerPort = 2888

// settings is the configuration, with what serve derives from it.
type settings struct {
	*config.Config
	given   func(flag string) bool
	log     *slog.Logger // set by resolve
	secrets secrets
	// plainGiven: somebody asked for a port without TLS.
	plainGiven bool
}

// flags declares the flags of all settings.
func (s *settings) flags(f *pflag.FlagSet) {
	s.Config, s.given = config.New(), f.Changed
	for _, section := range s.Sections() {
		for i := range section.Settings {
			if row := &section.Settings[i]; row.Flag != "" {
				defineFlag(f, row)
				cliutil.GroupFlags(f, section.Title, row.Flag)
			}
		}
	}
}

func defineFlag(f *pflag.FlagSet, row *config.Setting) {
	name, usage := row.Flag, row.FlagUsage()
	switch p := row.Arg().(type) {
	case *string:
		f.StringVar(p, name, *p, usage)
	case *[]string:
		f.StringArrayVar(p, name, *p, usage)
	case *bool:
		f.BoolVar(p, name, *p, usage)
	case *int:
		f.IntVar(p, name, *p, usage)
	case *int32:
		f.Int32Var(p, name, *p, usage)
	case *uint64:
		f.Uint64Var(p, name, *p, usage)
	case *time.Duration:
		f.Var(cliutil.Duration(p), name, usage)
	case *int64:
		if row.Value.MinSize > 0 {
			f.Var(cliutil.Size{Bytes: p, Min: row.Value.MinSize, Max: math.MaxInt64}, name, usage)
		} else {
			f.Int64Var(p, name, *p, usage)
		}
	default:
		panic(fmt.Sprintf("--%s: no kind of flag takes a %T", name, p))
	}
}

// resolve reads the file, if there is one, and makes sense of it all. Its errors are usage errors, one sentence each.
func (s *settings) resolve() error {
	if err := s.Resolve(s.given, os.Getenv); err != nil {
		return cliutil.UsageError{Err: err}
	}
	s.plainGiven = s.given("client-port") || s.Has("clientPort")
	for _, host := range []*string{&s.Clients.Plain.Host, &s.Clients.Secure.Host, &s.Admin.HTTP.Host} {
		*host = member.Host(*host)
	}
	if err := checkMounted(s.DataDir, s.LogDir); err != nil {
		return err
	}
	if err := peer.CheckName(s.EnsembleName); err != nil {
		return cliutil.Usagef("--ensemble-name (ensembleName) %w", err)
	}
	if err := s.resolveMembers(); err != nil {
		return err
	}
	return s.check()
}

// resolveMembers finds out who is in the ensemble and which of them this server is.
func (s *settings) resolveMembers() error {
	hasID := s.given("id") || s.ZooCfg.HasMyID
	if s.given("peers") {
		members, err := parsePeers(s.PeerList)
		if err != nil {
			return err
		}
		s.Server.Members = members
	} else {
		// A standalone server has the ID of its server line. ZooKeeper does not look at myid then.
		if len(s.ZooCfg.Servers) == 1 && !s.Server.StandaloneOff && !s.given("id") {
			s.Server.ID, hasID = s.ZooCfg.Servers[0].ID, true
		}
		s.Server.Members = daemon.MembersInFile(&s.ZooCfg, s.Server.ID)
		if self := s.Server.Self(); self != nil && self.ClientPort != 0 && !s.plainGiven {
			s.Clients.Plain.Port, s.plainGiven = self.ClientPort, true
		}
		own, bound := s.ZooCfg.ClientInterface(s.Server.ID), s.Clients.Plain.Host
		everywhere := bound == "" || own != "" && net.ParseIP(bound).IsUnspecified()
		if everywhere && !s.given("client-address") {
			s.Clients.Plain.Host, s.Clients.HostInList = own, true
		}
	}
	switch {
	case len(s.Server.Members) == 0 && s.Server.StandaloneOff:
		return cliutil.Usagef("standaloneEnabled=false, but no server is listed; add the server.N lines to the " +
			"configuration or its dynamicConfigFile, or remove that key to run a standalone server")
	case len(s.Server.Members) == 0 && !hasID:
		s.Server.ID = 1
	case len(s.Server.Members) == 0:
	case !hasID && s.given("peers"):
		return cliutil.Usagef("--peers requires --id, this server's ID: one of %s", s.numbers())
	case !hasID:
		return cliutil.Usagef("%s is missing; write this server's ID into it, one of %s, or give --id", filepath.Join(s.DataDir, "myid"), s.numbers())
	case !slices.ContainsFunc(s.Server.Members, func(m member.Line) bool { return !m.Observer }):
		return cliutil.Usagef("all of the servers %s are observers; at least one must be a voter", s.numbers())
	case s.Server.Self() == nil:
		return cliutil.Usagef("server ID %d is not among the servers %s; correct --id (or myid), or add the server", s.Server.ID, s.numbers())
	}
	return nil
}

func (s *settings) numbers() string { return zoocfg.ServerIDs(s.Server.Members) }

// parsePeers reads "1=host:port,2=host:port;clientPort,3=host:port:observer".
func parsePeers(text string) ([]member.Line, error) {
	var members []member.Line
	parts := cliutil.SplitList(text)
	if len(parts) == 0 {
		return nil, cliutil.Usagef("--peers lists no server; use ID=host:port,ID=host:port")
	}
	for _, part := range parts {
		number, addr, ok := strings.Cut(part, "=")
		id, isNumber := member.ParseNumber(number)
		if !ok || !isNumber {
			return nil, cliutil.Usagef("--peers: %q is not ID=host:port with an ID from 0 to %d", part, member.MaxNumber)
		}
		peer, client, _ := strings.Cut(addr, ";")
		peer, observer := strings.CutSuffix(peer, ":observer")
		if !strings.Contains(strings.TrimPrefix(peer, "["), ":") {
			peer = net.JoinHostPort(peer, strconv.Itoa(defaultPeerPort))
		}
		host, port, err := net.SplitHostPort(peer)
		if err != nil || host == "" || !isPort(port) {
			return nil, cliutil.Usagef("--peers: %q has no host:port for server %d", part, id)
		}
		if client != "" && !strings.Contains(client, ":") {
			client = net.JoinHostPort(host, client)
		}
		if _, p, err := net.SplitHostPort(client); client != "" && (err != nil || !isPort(p)) {
			return nil, cliutil.Usagef("--peers: %q has no valid client port after the semicolon", part)
		}
		line := member.Line{ID: id, Observer: observer}
		line.SetPeerAddr(peer)
		line.SetClientAddr(client)
		for _, other := range members {
			switch {
			case other.ID == id:
				return nil, cliutil.Usagef("--peers: server %d is listed twice", id)
			case other.PeerAddr() == line.PeerAddr():
				return nil, cliutil.Usagef("--peers: servers %d and %d have the same address %s", other.ID, id, peer)
			}
		}
		members = append(members, line)
	}
	slices.SortFunc(members, func(a, b member.Line) int { return cmp.Compare(a.ID, b.ID) })
	return members, nil
}

func isPort(s string) bool {
	_, ok := member.ParsePort(s)
	return ok
}

// check looks at what is left.
func (s *settings) check() (err error) {
	if low, high := s.Server.MinSessionTimeoutMs, s.Server.MaxSessionTimeoutMs; high > 0 && low > high {
		return cliutil.Usagef("session timeouts from %d to %d ms: the minimum must not exceed the maximum", low, high)
	}
	if err := s.checkAdvertise(); err != nil {
		return err
	}
	if _, port, err := net.SplitHostPort(s.Peers.Listen); s.Peers.Listen != "" && (err != nil || !isPort(port)) {
		return cliutil.Usagef("--peer-listen %q is not host:port", s.Peers.Listen)
	}
	if err := s.checkFollow(); err != nil {
		return err
	}
	s.Operator.LogLevel = new(slog.LevelVar)
	if s.log, err = cliutil.NewLoggerWith(s.Operator.LogLevel, s.LogLevel, s.LogFormat); err != nil {
		return err
	}
	if _, err := os.Stat(s.DataDir); s.DataDirMustExist && os.IsNotExist(err) {
		return cliutil.Usagef("the data directory %s is missing and datadir.autocreate=false; create it, or remove that line", s.DataDir)
	}
	if st, err := os.Stat(filepath.Join(s.DataDir, "version-2")); err == nil && st.IsDir() {
		from := s.DataDir
		if s.Path != "" && !s.given("data-dir") {
			from = s.Path // which may say that the log is elsewhere
		}
		return cliutil.Usagef("%s contains ZooKeeper data (version-2); import it with: gopherwood migrate import %s --data-dir NEW, and start with NEW as --data-dir or dataDir", s.DataDir, shellword.Quote(from))
	}
	return nil
}

func (s *settings) checkAdvertise() error {
	_, port, err := net.SplitHostPort(s.Clients.Advertise)
	switch {
	case s.Clients.Advertise == daemon.AdvertiseNone && slices.ContainsFunc(s.Server.Members, func(m member.Line) bool { return m.ClientPort != 0 }):
		return cliutil.Usagef("--advertise none (advertise) publishes no client ports, but the list of servers has some; remove them there, and set clientPort (--client-port)")
	case s.Clients.Advertise != "" && s.Clients.Advertise != daemon.AdvertiseNone && (err != nil || !isPort(port)):
		return cliutil.Usagef("--advertise %q is not host:port, nor none", s.Clients.Advertise)
	}
	return nil
}

// checkMounted refuses to begin with directories that have no data because a disk is missing. A service manager then retries.
func checkMounted(dir, logDir string) error {
	if _, err := os.Stat(filepath.Join(dir, "identity")); err == nil {
		return nil
	}
	if err := fstab.CheckMounted(dir); err != nil {
		return fmt.Errorf("the data directory %s has no data, and %w", dir, err)
	}
	if err := fstab.CheckMounted(logDir); logDir != "" && err != nil {
		return fmt.Errorf("the log directory %s has no log, and %w", logDir, err)
	}
	return nil
}
