package member

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Lines are the server.N lines of an ensemble, by the servers' numbers.
type Lines map[uint64]Line

// VersionKey begins the last line of /zookeeper/config.
const VersionKey = "version="

// ParseConfig reads the data of /zookeeper/config: its lines, and its version, 0 if it has none.
func ParseConfig(data string) (lines Lines, version int64) {
	lines = make(Lines)
	for line := range strings.Lines(data) {
		line = strings.TrimSpace(line)
		if v, ok := strings.CutPrefix(line, VersionKey); ok {
			version, _ = strconv.ParseInt(v, 16, 64) // 0 if it is none
			continue
		}
		key, value, _ := strings.Cut(line, "=")
		if number, ok := strings.CutPrefix(key, "server."); ok {
			if l, err := ParseLine(number, value); err == nil {
				lines[l.ID] = l
			}
		}
	}
	return lines, version
}

// Config is the data of /zookeeper/config with these lines and this version, as ZooKeeper writes it
// (QuorumMaj.toString).
func (ls Lines) Config(version int64) string {
	return ls.String() + VersionKey + strconv.FormatInt(version, 16)
}

// String is the lines alone, each with its end.
func (ls Lines) String() string {
	var b strings.Builder
	for _, id := range ls.IDs() {
		l := ls[id]
		role := "participant"
		if l.Observer {
			role = "observer"
		}
		b.WriteString("server." + strconv.FormatUint(id, 10) + "=" + l.PeerAddr() + ":" + strconv.Itoa(l.ElectionPort()) + ":" + role)
		if addr := l.ClientListen(); addr != "" {
			b.WriteString(";" + addr)
		}
		b.WriteByte('\n')
	}
	return b.String()
}

// IDs are the servers' numbers in order.
func (ls Lines) IDs() []uint64 { return slices.Sorted(maps.Keys(ls)) }

// Voters are the lines of those that decide, in the order of their numbers.
func (ls Lines) Voters() (all []Line) {
	for _, id := range ls.IDs() {
		if l := ls[id]; !l.Observer {
			all = append(all, l)
		}
	}
	return all
}

// ReplacedBy says whether the voters of now are none of the servers here, as when one ensemble hands over to another.
func (ls Lines) ReplacedBy(now Lines) bool {
	voters := now.Voters()
	return len(voters) > 0 && !slices.ContainsFunc(voters, func(l Line) bool {
		_, old := ls[l.ID]
		return old
	})
}

// Remove takes out the servers of a list like "2,3", as a reconfig request has it. One that is not there is none the
// less gone.
func (ls Lines) Remove(leaving string) error {
	for id := range strings.SplitSeq(leaving, ",") {
		if id = strings.TrimSpace(id); id == "" {
			continue
		}
		n, err := strconv.ParseUint(id, 10, 64)
		if err != nil {
			return fmt.Errorf("%q is not a valid server ID", id)
		}
		delete(ls, n)
	}
	return nil
}

// Add puts in the server.N lines of a list, as a reconfig request has it, each in the place of the one with its number.
func (ls Lines) Add(joining string) error {
	for spec := range strings.SplitSeq(joining, ",") {
		if spec = strings.TrimSpace(spec); spec == "" || strings.HasPrefix(spec, VersionKey) {
			continue
		}
		key, value, ok := strings.Cut(spec, "=")
		number := key[strings.LastIndexByte(key, '.')+1:]
		if !ok {
			return fmt.Errorf("%q is not server.N=host:2888:3888;2181", spec)
		}
		l, err := ParseLine(number, strings.TrimSpace(value))
		switch {
		case err != nil:
			return fmt.Errorf("%s %w", spec, err)
		case l.ClientPort == 0 || l.ElectPort == 0:
			return fmt.Errorf("%s needs three ports, as in server.N=host:2888:3888;2181", spec)
		}
		l.ClientHost = cmp.Or(l.ClientHost, "0.0.0.0")
		for id, other := range ls {
			if id != l.ID && other.PeerAddr() == l.PeerAddr() {
				return fmt.Errorf("%s has the address of server %d", spec, id)
			}
		}
		ls[l.ID] = l
	}
	return nil
}

// contactKey begins a line that says where clients reach a server whose own line does not say it. ParseConfig ignores
// such lines, so a configuration can carry them and still be published as it was.
const contactKey = "contact."

// WithContacts is Config, followed by the client addresses that known has for lines without one.
func (ls Lines) WithContacts(version int64, known Lines) string {
	text := ls.Config(version) + "\n"
	for _, id := range ls.IDs() {
		if addr := known[id].ClientAddr(); addr != "" && ls[id].ClientPort == 0 {
			text += contactKey + strconv.FormatUint(id, 10) + "=" + addr + "\n"
		}
	}
	return text
}

// ParseContacts reads what WithContacts writes, with the client addresses added to the lines. They are for connecting
// to the servers. Given to ZooKeeper, they would make it listen on those addresses alone.
func ParseContacts(data string) Lines {
	lines, _ := ParseConfig(data)
	for line := range strings.Lines(data) {
		key, addr, _ := strings.Cut(strings.TrimSpace(line), "=")
		number, isContact := strings.CutPrefix(key, contactKey)
		id, isNumber := ParseNumber(number)
		if l, listed := lines[id]; isContact && isNumber && listed {
			l.SetClientAddr(addr)
			lines[id] = l
		}
	}
	return lines
}
