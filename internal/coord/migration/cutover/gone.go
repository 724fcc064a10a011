package cutover

import (
	"slices"
	"strconv"
	"strings"

	"gopherwood/internal/platform/member"
)

// Gone lists the servers that the operator declares gone for certain, as "2,3".
type Gone string

// AllGone declares every ZooKeeper gone. Only Undo and BackByFiles accept it.
const AllGone Gone = "all"

// ParseGone reads the value of --gone. The error is a UsageError.
func ParseGone(text string) (g Gone, err error) {
	if text = strings.TrimSpace(text); text == "" || Gone(text) == AllGone {
		return Gone(text), nil
	}
	for part := range strings.SplitSeq(text, ",") {
		id, err := strconv.ParseUint(strings.TrimSpace(part), 10, 64)
		if err != nil {
			return "", usagef("--gone %q is not a list of ZooKeeper server IDs, such as 2,3", text)
		}
		g = g.with(id)
	}
	return g, nil
}

func (g Gone) ids() []string {
	return strings.FieldsFunc(string(g), func(c rune) bool { return c == ',' })
}

func (g Gone) has(id uint64) bool {
	return g == AllGone || slices.Contains(g.ids(), strconv.FormatUint(id, 10))
}

func (g Gone) with(id uint64) Gone {
	if g.has(id) {
		return g
	}
	return Gone(strings.Join(append(g.ids(), strconv.FormatUint(id, 10)), ","))
}

// check is nil if g names only servers of lines.
func (g Gone) check(lines member.Lines, allowAll bool) error {
	switch {
	case g == AllGone && !allowAll:
		return usagef("--gone all applies only to migrate back with --undo or --by-files; list the servers, such as 2,3")
	case g == AllGone || len(lines) == 0:
		return nil
	}
	for _, text := range g.ids() {
		id, err := strconv.ParseUint(text, 10, 64)
		if _, known := lines[id]; err != nil || !known {
			return usagef("--gone %q is not one of ZooKeeper's servers, which are %s", text, joinIDs(lines.IDs()))
		}
	}
	return nil
}
