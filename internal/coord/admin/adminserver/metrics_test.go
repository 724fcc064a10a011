package adminserver

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var (
	metricLine  = regexp.MustCompile(`^(\w+)(?:\{(.*?),?\})? (\S+)$`)
	summaryPart = regexp.MustCompile(`_(sum|count)$`)
	memberKey   = regexp.MustCompile(`key="\d+"`)
)

// metricLines are the metrics of a server, sorted, without those of its runtime: the name with its labels, the type, the
// value. The keys that are members' numbers become *.
func metricLines(text string) []string {
	types, values := map[string]string{}, map[string]string{}
	for line := range strings.Lines(text) {
		if f := strings.Fields(line); len(f) == 4 && f[1] == "TYPE" {
			types[f[2]] = f[3]
		}
		m := metricLine.FindStringSubmatch(strings.TrimSpace(line))
		if m == nil || strings.HasPrefix(m[1], "jvm_") || strings.HasPrefix(m[1], "process_") || strings.HasPrefix(m[1], "go_") {
			continue
		}
		name, kind := m[1], types[m[1]]
		if kind == "" {
			kind = types[summaryPart.ReplaceAllString(name, "")]
		}
		if m[2] != "" {
			name += "{" + memberKey.ReplaceAllString(m[2], `key="*"`) + "}"
		}
		values[name+" "+kind] = m[3]
	}
	lines := make([]string, 0, len(values))
	for name, v := range values {
		f, _ := strconv.ParseFloat(v, 64) // a number, or Prometheus would not take it
		lines = append(lines, name+" "+strconv.FormatFloat(f, 'g', 2, 64))
	}
	slices.Sort(lines)
	return lines
}

// compareMetrics: each metric of ZooKeeper's is here, with its labels and its type, and is of the same order of
// magnitude, unless testdata/zookeeper-3.9.5/magnitudes says why not.
func compareMetrics(t *testing.T, role, text string) {
	t.Helper()
	missing, others := patterns(t, "missing"), patterns(t, "magnitudes")
	never := regexp.MustCompile(`(?m)^# HELP (\w+) Always 0`).FindAllStringSubmatch(text, -1)
	got := map[string]string{}
	for _, line := range metricLines(text) {
		i := strings.LastIndexByte(line, ' ')
		got[line[:i]] = line[i+1:]
	}
	for _, line := range readLines(t, "testdata/zookeeper-3.9.5/"+role+".metrics") {
		i := strings.LastIndexByte(line, ' ')
		name, want := line[:i], line[i+1:]
		have, ok := got[name]
		switch {
		case matches(missing, "metrics "+name):
		case !ok:
			t.Errorf("ZooKeeper has, and this server lacks: %s", name)
		case strings.Contains(name, "quantile="), matches(others, role+" "+name), slices.ContainsFunc(never, func(n []string) bool { return isOf(name, n[1]) }):
		case apart(have, want) > 1:
			t.Errorf("%s is %s, ZooKeeper's %s", name, have, want)
		}
	}
}

// isOf says whether a metric's line begins with a name, or with that of one of its parts.
func isOf(line, name string) bool {
	rest, ok := strings.CutPrefix(line, name)
	return ok && (rest == "" || strings.ContainsAny(rest[:1], " {") || strings.HasPrefix(rest, "_sum") || strings.HasPrefix(rest, "_count"))
}

// apart is by how many orders of magnitude two values differ. Below ten that is none.
func apart(a, b string) float64 {
	log := func(s string) float64 {
		f, _ := strconv.ParseFloat(s, 64)
		return math.Log10(max(1, math.Abs(f)))
	}
	return math.Abs(log(a) - log(b))
}
