package lockstate

import (
	"fmt"
	"slices"
	"strings"

	"gopherwood/internal/locknode"
)

// seqWarn is the number at which somebody should know that the numbers will end.
const seqWarn = 2_000_000_000

// problems are about what lets two hold a lock, or gets it stuck, as far as that shows. stranger is a node in the
// way, or "".
func problems(places []*place, lines []line, stranger string) []string {
	all := []string{mixture(lines), overflow(places), lasting(places), twice(places), "", ""}
	if stranger != "" {
		all[4] = fmt.Sprintf("go-zookeeper can't take this lock while there is a node %q beside the lock's own. Move that node elsewhere.", stranger)
	}
	if last := places[len(places)-1].seq; last >= seqWarn {
		all[5] = fmt.Sprintf("The nodes' numbers are at %d and end at 2147483647; then two may hold this at a time. "+
			"Before that, stop the programs that use it, delete the node above these, and start the programs again.", last)
	}
	return slices.DeleteFunc(all, func(s string) bool { return s == "" })
}

// mixture is about families that don't see each other.
func mixture(lines []line) string {
	if len(lines) < 2 {
		return ""
	}
	var whats, firsts []string
	for _, l := range lines {
		whats = append(whats, l.What)
		firsts = append(firsts, fmt.Sprintf("%q", l.first.Name))
	}
	return fmt.Sprintf("%s may hold this at the same time: %s take no notice of each other. Use a path of its own for each, or the same names for all.",
		list(firsts), list(whats))
}

// overflow is about numbers below zero. Curator and kazoo compare them as text, by which the newest is the first;
// Solr can't read them.
func overflow(places []*place) string {
	at := slices.IndexFunc(places, func(p *place) bool { return p.seq < 0 })
	if at < 0 {
		return ""
	}
	return fmt.Sprintf("Two may hold this at a time, or nobody: the nodes' numbers have passed 2147483647 and go on below zero, as in %q, which most libraries "+
		"sort wrongly. Stop the programs that use it, delete the node above these, and start the programs again. The numbers then begin at 0.", places[at].Name)
}

// lasting is about nodes that don't go with a session.
func lasting(places []*place) string {
	n, first := 0, ""
	for _, p := range places {
		if p.Session == 0 {
			if n++; n == 1 {
				first = p.Name
			}
		}
	}
	switch n {
	case 0:
		return ""
	case 1:
		return fmt.Sprintf("%q is no ephemeral node: it stays when its owner is gone, and all behind it wait for ever. Delete it if its owner is gone.", first)
	}
	return fmt.Sprintf("%d nodes are not ephemeral, the first is %q: they stay when their owners are gone, and all behind them wait for ever. "+
		"Delete those whose owners are gone.", n, first)
}

// twice is about somebody who stands in line again, since the answer to a creation was lost, or a clean-up has
// failed. Several threads of a program may well wait for one lock, so a session alone proves it for elections only.
func twice(places []*place) string {
	type who struct {
		*locknode.Family
		own     string
		session int64
	}
	seen := make(map[who]string, len(places))
	for _, p := range places {
		w := who{p.Family, p.own, p.Session}
		switch {
		case p.Session == 0:
			continue
		case p.Family == locknode.Solr || p.Family == locknode.ZooKeeperLock: // their own part has the session, and Solr's the replica
		case p.Kind == locknode.Election:
			w.own = ""
		case !p.isUUID():
			continue
		}
		if first, again := seen[w]; again {
			return fmt.Sprintf("Session 0x%x stands in line twice, with %q and %q. One of them is probably left over from a lost connection, and blocks all behind "+
				"it for as long as the session lives. If this lasts, restart that program.", uint64(p.Session), first, p.Name)
		}
		seen[w] = p.Name
	}
	return ""
}

// list is "a", "a and b", or "a, b and c".
func list(all []string) string {
	last := len(all) - 1
	if last < 1 {
		return strings.Join(all, "")
	}
	return strings.Join(all[:last], ", ") + " and " + all[last]
}
