package zoocfg

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/textfile"
	"gopherwood/internal/platform/vfs"
)

// Follower keeps the files of a configuration true while the ensemble changes, for those who read them: probes,
// scripts, and the next start. As ZooKeeper does, it writes the servers' lines to a new file, zoo.cfg.dynamic.VERSION,
// and the name of that into zoo.cfg (QuorumPeerConfig.writeDynamicConfig, editStaticConfig). If zoo.cfg can't be
// changed, the file that it names is.
//
// One goroutine uses it.
type Follower struct {
	path    string // of zoo.cfg
	dynamic string // that it names; "": the lines are in zoo.cfg
	self    uint64
	own     member.Line  // this server's line, as it was configured
	bound   string       // the interface to which only that line restricts clients; "": none
	now     member.Lines // as the files have them
}

// Follower is for a configuration that was loaded from path, of the server self; nil: its files stay as they are, for
// they name no dynamicConfigFile, and reconfigEnabled is off or there are no servers in them.
func (c *Config) Follower(path string, self uint64) *Follower {
	if len(c.Servers) == 0 || c.DynamicFile == "" && !c.ReconfigEnabled {
		return nil
	}
	f := &Follower{path: path, dynamic: c.DynamicFile, self: self, now: make(member.Lines)}
	if c.ClientAddress == "" {
		f.bound = c.ClientInterface(self)
	}
	for _, l := range c.Servers {
		if l.ID == self {
			l.Observer = l.Observer || c.Observer
			f.own = l
		}
		f.now[l.ID] = l
	}
	return f
}

// Follow writes what /zookeeper/config says, if the files say anything else.
func (f *Follower) Follow(config string) error {
	lines, version := member.ParseConfig(config)
	own, ok := lines[f.self]
	if ok && f.own.Unspecified() { // it listens everywhere, which only this server is to know
		own.Host = f.own.Host
		lines[f.self] = own
	}
	if len(lines) == 0 || f.says(lines) {
		return nil
	}
	text := []byte(lines.String())
	name, err := filepath.Abs(f.path + ".dynamic." + strconv.FormatInt(version, 16))
	if err == nil {
		err = f.point(name, text, own.ClientPort)
	}
	if err != nil && f.dynamic != "" {
		if own.ClientPort != 0 && own.ClientHost == lines[f.self].Host && f.bound == "" && !isOwnDynamicFile(f.dynamic) { // its host would become a restriction
			own.ClientHost = "0.0.0.0"
			lines[f.self] = own
		}
		name, err = f.dynamic, vfs.ReplaceConfigFile(f.dynamic, []byte(lines.String()))
	}
	if err != nil {
		return fmt.Errorf("write the servers' lines: %w", err)
	}
	f.dynamic, f.now = name, lines
	return nil
}

// says whether the files have these lines. What they leave out is no difference.
func (f *Follower) says(lines member.Lines) bool {
	return maps.EqualFunc(f.now, lines, func(was, l member.Line) bool {
		return was.PeerAddr() == l.PeerAddr() && was.Observer == l.Observer &&
			(was.ElectPort == 0 || was.ElectPort == l.ElectPort) &&
			(was.ClientPort == 0 || was.ClientPort == l.ClientPort)
	})
}

// point writes a new file of lines, and its name into zoo.cfg.
func (f *Follower) point(name string, lines []byte, clientPort int) error {
	old, err := textfile.Read(f.path, maxFileBytes)
	if err != nil {
		return err
	}
	if err := vfs.ReplaceConfigFile(name, lines); err != nil {
		return err
	}
	text := pointed(old, name, clientPort)
	if f.bound != "" && !slices.ContainsFunc(properties(old), func(p Property) bool { return p.Key == "clientPortAddress" }) { // see isOwnDynamicFile
		text += "clientPortAddress=" + f.bound + "\n"
	}
	if err := vfs.ReplaceConfigFile(f.path, []byte(text)); err != nil {
		return errors.Join(err, os.Remove(name))
	}
	return nil
}

// pointed is the text of a zoo.cfg with the name of another file of servers, and without what that file says. Anything
// else stays, comments too. A clientPort becomes the one that a reconfig has given.
func pointed(text, name string, clientPort int) string {
	lines := strings.SplitAfter(text, "\n")
	for _, p := range properties(text) {
		key, first, last := p.Key, p.Line-1, p.Line-1
		for last+1 < len(lines) && isContinued(strings.TrimSuffix(lines[last], "\n")) {
			last++
		}
		switch {
		case key == "clientPort" && clientPort != 0 && p.Value != strconv.Itoa(clientPort):
			lines[first] = "clientPort=" + strconv.Itoa(clientPort) + "\n"
			first++
		case key == "dynamicConfigFile", key == "peerType", slices.ContainsFunc([]string{"server.", "group.", "weight."}, func(s string) bool { return strings.HasPrefix(key, s) }):
		default:
			continue
		}
		for i := first; i <= last; i++ {
			lines[i] = ""
		}
	}
	text = strings.Join(lines, "")
	if text != "" && !strings.HasSuffix(text, "\n") {
		text += "\n"
	}
	return text + "dynamicConfigFile=" + strings.ReplaceAll(name, `\`, `\\`) + "\n"
}

// ClientInterface is the address behind the semicolon of a server's own line, on which alone it serves clients; "" if
// the line leaves that open.
func (c *Config) ClientInterface(self uint64) string {
	for _, l := range c.Servers {
		if l.ID != self || l.ClientHost == "" || member.Nowhere(net.JoinHostPort(l.ClientHost, "0")) {
			continue
		}
		if l.ClientHost != l.Host || !isOwnDynamicFile(c.DynamicFile) {
			return l.ClientHost
		}
	}
	return ""
}

// isOwnDynamicFile says whether a Follower has named a file. There the server's host in front of the client port only says
// where clients connect to, and clientPortAddress has any restriction. ZooKeeper's versions are zxids, and higher.
func isOwnDynamicFile(name string) bool {
	_, suffix, found := strings.Cut(filepath.Base(name), ".dynamic.")
	version, err := strconv.ParseUint(suffix, 16, 64)
	return found && err == nil && version <= math.MaxUint32
}
