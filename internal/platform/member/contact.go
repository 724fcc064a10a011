package member

import (
	"strconv"
	"strings"
)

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
