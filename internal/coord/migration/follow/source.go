package follow

import (
	"gopherwood/internal/platform/member"
)

// sourceOf returns the list of ZooKeeper's servers to record in the state: the leader's configuration, with missing
// client addresses taken from the first of known that has one. Without a configuration (up to 3.4), it returns the
// first of known.
func sourceOf(config string, known ...member.Lines) string {
	lines, version := member.ParseConfig(config)
	if len(lines) == 0 {
		return known[0].String()
	}
	contacts := member.Lines{}
	for id, line := range lines {
		for _, from := range known {
			was, listed := from[id]
			if listed && line.Unspecified() { // a server may list itself as 0.0.0.0
				line.Host = was.Host
			}
			if contacts[id].ClientPort == 0 {
				contacts[id] = was
			}
		}
		lines[id] = line
	}
	return lines.WithContacts(version, contacts)
}

// isHandedOver reports whether config has this ensemble's servers as voters in the place of those of source. It then says
// nothing about where ZooKeeper's own servers are.
func isHandedOver(source, config string, ours uint64) bool {
	old, _ := member.ParseConfig(source)
	now, _ := member.ParseConfig(config)
	line, listed := now[Number(ours, old)]
	return len(old) > 0 && listed && !line.Observer && old.ReplacedBy(now)
}

// servers returns ZooKeeper's servers: from Options.Servers, or if that is nil, from the state.
func (f *Follower) servers() (member.Lines, error) {
	if f.o.Servers != nil {
		return f.o.Servers()
	}
	s, _ := f.state()
	return member.ParseContacts(s.Source), nil
}
