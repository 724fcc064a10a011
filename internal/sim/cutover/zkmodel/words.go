package zkmodel

import "fmt"

// word answers a four-letter word. As by default, only srvr is allowed.
func (p *process) word(word string) string {
	switch {
	case word != "srvr":
		return word + " is not executed because it is not in the whitelist.\n"
	case !p.serving:
		return "This ZooKeeper instance is not currently serving requests\n"
	}
	return fmt.Sprintf("Zookeeper version: %s-0, built on 2030-01-01 00:00 UTC\nConnections: %d\nOutstanding: 0\nZxid: %#x\nMode: %s\nNode count: %d\n",
		p.settings.Version, len(p.clients.conns)+1, p.db.zxid, p.mode(), len(p.db.nodes))
}
