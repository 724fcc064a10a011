package zoocfg

import (
	"fmt"
	"strconv"
	"strings"

	"gopherwood/internal/platform/lists"
	"gopherwood/internal/platform/member"
)

// hierarchy is what group.N and weight.N lines ask for (QuorumHierarchical): a majority of groups, each by a majority of
// its servers' weights. A plain majority of servers is all that there is here, so they are taken if they come to that.
type hierarchy struct {
	groupOf map[uint64]string // by server: the group's number; nil without any such line
	weight  map[uint64]uint64 // by server; 1 if it has none
}

// maxHierarchy is the highest number of voters for which all sets of servers are compared.
const maxHierarchy = 16

// set reads a group or weight line.
func (h *hierarchy) set(p Property) error {
	if h.groupOf == nil {
		*h = hierarchy{groupOf: map[uint64]string{}, weight: map[uint64]uint64{}}
	}
	kind, number, _ := strings.Cut(p.Key, ".")
	n, err := strconv.ParseUint(number, 10, 32)
	if err != nil || kind != "group" && kind != "weight" {
		return p.Errorf("%s has no number after the dot; the forms are group.N=1:2:3 and weight.N=1", p.Key)
	}
	if kind == "weight" {
		w, err := strconv.ParseUint(p.Value, 10, 32)
		if err != nil {
			return p.Errorf("%s=%s is not a weight; give a number from 0 on", p.Key, p.Value)
		}
		h.weight[n] = w
		return nil
	}
	for part := range strings.SplitSeq(p.Value, ":") {
		id, err := strconv.ParseUint(part, 10, 32)
		if err != nil {
			return p.Errorf("%s=%s is not a list of servers; the form is group.N=1:2:3", p.Key, p.Value)
		}
		if _, twice := h.groupOf[id]; twice {
			return p.Errorf("%s=%s: server %d is in several groups; leave it in one", p.Key, p.Value, id)
		}
		h.groupOf[id] = number
	}
	return nil
}

// check says why the lines can't be followed; "" if they come to a plain majority.
func (h *hierarchy) check(servers []member.Line) (bad string) {
	if h.groupOf == nil {
		return ""
	}
	var voters []member.Line
	for _, s := range servers {
		if s.Observer {
			continue
		}
		if h.groupOf[s.ID] == "" {
			return fmt.Sprintf("server.%d is in no group; add it to a group line, or remove all group and weight lines", s.ID)
		}
		voters = append(voters, s)
	}
	const remedy = "only simple majority quorums are supported; remove all group and weight lines, or use one group with equal weights"
	if len(voters) > maxHierarchy {
		return fmt.Sprintf("group lines for %d voters are not supported: %s", len(voters), remedy)
	}
	for set := range uint(1) << len(voters) {
		var some []member.Line
		for i, s := range voters {
			if set&(1<<i) != 0 {
				some = append(some, s)
			}
		}
		if plain := len(some) > len(voters)/2; plain != h.isQuorum(some) {
			verb := map[bool]string{true: "are not", false: "are"}[plain]
			return fmt.Sprintf("by the group and weight lines the servers %s %s a quorum, and %s",
				ServerIDs(some), verb, remedy)
		}
	}
	return ""
}

func (h *hierarchy) weightOf(id uint64) uint64 {
	if w, ok := h.weight[id]; ok {
		return w
	}
	return 1
}

// isQuorum says whether some servers are one for ZooKeeper. Groups without weight don't count.
func (h *hierarchy) isQuorum(some []member.Line) bool {
	whole, there := map[string]uint64{}, map[string]uint64{}
	for id, group := range h.groupOf {
		whole[group] += h.weightOf(id)
	}
	for _, s := range some {
		there[h.groupOf[s.ID]] += h.weightOf(s.ID)
	}
	groups, won := 0, 0
	for group, weight := range whole {
		if weight > 0 {
			groups++
		}
		if there[group] > weight/2 {
			won++
		}
	}
	return won > groups/2
}

// ServerIDs lists the IDs of servers for a message, as in "1, 2, 3".
func ServerIDs(servers []member.Line) string {
	return lists.Join(servers, ", ", func(s member.Line) string { return strconv.FormatUint(s.ID, 10) })
}
