package memlimit

import (
	"math"
	"runtime/debug"
	"testing"
	"testing/fstest"
)

const (
	mountV2     = "30 24 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate\n"
	mountHybrid = "31 30 0:27 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw\n"
	mountV1     = "32 30 0:28 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu\n33 30 0:29 / /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n"
	noLimitV1   = "9223372036854771712"
)

// files are below /sys/fs/cgroup.
type files map[string]string

func system(groups, mounts string, limits files) fstest.MapFS {
	root := fstest.MapFS{}
	if groups != "" {
		root["proc/self/cgroup"] = &fstest.MapFile{Data: []byte(groups + "\n")}
		root["proc/self/mountinfo"] = &fstest.MapFile{Data: []byte("24 1 8:1 / / rw - ext4 /dev/sda1 rw\n" + mounts)}
	}
	for name, text := range limits {
		root["sys/fs/cgroup/"+name] = &fstest.MapFile{Data: []byte(text + "\n")}
	}
	return root
}

func TestLimit(t *testing.T) {
	for name, c := range map[string]struct {
		groups, mounts string
		limits         files
		want           int64
	}{
		"v2":                    {"0::/a/b", mountV2, files{"a/b/memory.max": "500", "a/sibling/memory.max": "1", "a/b/child/memory.max": "1"}, 500},
		"v2, max":               {"0::/a", mountV2, files{"a/memory.max": "max", "a/memory.high": "max"}, 0},
		"v2, lower memory.high": {"0::/a", mountV2, files{"a/memory.max": "500", "a/memory.high": "400"}, 400},
		"v2, only memory.high":  {"0::/a", mountV2, files{"a/memory.max": "max", "a/memory.high": "400"}, 400},
		"lower ancestor":        {"0::/a/b/c", mountV2, files{"a/memory.max": "300", "a/b/memory.max": "max", "a/b/c/memory.max": "500"}, 300},
		"higher ancestor":       {"0::/a/b", mountV2, files{"a/memory.max": "900", "a/b/memory.max": "500"}, 500},
		"namespace":             {"0::/", mountV2, files{"memory.max": "500"}, 500},
		"outside the namespace": {"0::/../other", mountV2, files{"memory.max": "500"}, 0},
		"colon in the name":     {"0::/pod:cri:id", mountV2, files{"pod:cri:id/memory.max": "500"}, 500},
		"space in the mount":    {"0::/a", `30 24 0:26 / /sys/fs/cgroup/x\040y rw - cgroup2 none rw`, files{"x y/a/memory.max": "500"}, 500},
		"v1":                    {"5:cpu:/b\n4:memory:/a", mountV1, files{"memory/a/memory.limit_in_bytes": "500", "memory/b/memory.limit_in_bytes": "1", "memory/memory.limit_in_bytes": noLimitV1}, 500},
		"v1, hidden parent": {"4:memory:/", mountV1, files{"memory/memory.limit_in_bytes": noLimitV1,
			"memory/memory.stat": "cache 1\nhierarchical_memory_limit 300\nhierarchical_memsw_limit 2"}, 300},
		"v2, statistics":        {"0::/", mountV2, files{"memory.stat": "anon 1\nfile 2"}, 0},
		"v1, no limit":          {"4:memory:/a", mountV1, files{"memory/a/memory.limit_in_bytes": noLimitV1}, 0},
		"v1, joint controllers": {"4:cpu,memory:/a", "33 30 0:29 / /sys/fs/cgroup/both rw - cgroup cgroup rw,cpu,memory", files{"both/a/memory.limit_in_bytes": "500"}, 500},
		"v1, own group mounted": {"4:memory:/docker/id", "33 30 0:29 /docker/id /sys/fs/cgroup/memory ro - cgroup cgroup rw,memory", files{"memory/memory.limit_in_bytes": "500"}, 500},
		"v1, other one mounted": {"4:memory:/docker/id2", "33 30 0:29 /docker/id /sys/fs/cgroup/memory ro - cgroup cgroup rw,memory", files{"memory/memory.limit_in_bytes": "500"}, 0},
		"hybrid":                {"4:memory:/a\n0::/b", mountHybrid + mountV1, files{"memory/a/memory.limit_in_bytes": "500", "unified/a/memory.max": "1", "memory/b/memory.limit_in_bytes": "1"}, 500},
		"not mounted":           {"0::/", "", files{"memory.max": "500"}, 0},
		"malformed":             {"0\n0::/", "30 - cgroup2\n" + mountV2, files{"memory.max": "-1", "memory.high": ""}, 0},
		"no cgroups":            {},
	} {
		root := system(c.groups, c.mounts, c.limits)
		if got := lowestLimit(root, cgroupDirs(root)); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

func TestPlanFor(t *testing.T) {
	last := PlanFor(0)
	if last != (Plan{}) {
		t.Errorf("without a limit: %+v", last)
	}
	for size := int64(32 << 20); size <= 1<<40; size *= 2 {
		for _, limit := range []int64{size - size/4, size - 1, size} {
			p := PlanFor(limit)
			if p.Limit != limit || !(limit/2 <= p.Data && p.Data < p.Heap && p.Heap < p.Runtime && p.Runtime < p.Limit) || p.Data < last.Data {
				t.Errorf("%d: %+v, after %+v", limit, p, last)
			}
			last = p
		}
	}
}

func TestRuntimeFollowsTheLimit(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(math.MaxInt64))
	var w Watcher
	for _, c := range []struct {
		text, variable string
		limit, runtime int64
	}{
		{"1073741824", "", 1 << 30, PlanFor(1 << 30).Runtime},
		{"2147483648", "", 2 << 30, PlanFor(2 << 30).Runtime},
		{"max", "", 0, math.MaxInt64},
		{"1073741824", "off", 1 << 30, math.MaxInt64},
	} {
		t.Setenv("GOMEMLIMIT", c.variable)
		w.root = system("0::/", mountV2, files{"memory.max": c.text})
		w.reread()
		if got := debug.SetMemoryLimit(-1); w.Plan() != PlanFor(c.limit) || got != c.runtime {
			t.Errorf("%+v: %+v, and the runtime's limit is %d", c, w.Plan(), got)
		}
	}
}

func TestExclude(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(math.MaxInt64))
	t.Setenv("GOMEMLIMIT", "")
	w, share := Watcher{root: system("0::/", mountV2, files{"memory.max": "1073741824"})}, PlanFor(1<<30).Runtime
	for outside, want := range map[int64]int64{0: share, 100 << 20: share - 100<<20, 1 << 30: share / minRuntimeShare} {
		w.Exclude(outside)
		w.reread()
		if got := debug.SetMemoryLimit(-1); got != want {
			t.Errorf("with %d bytes outside the heap, the runtime's limit is %d, want %d", outside, got, want)
		}
	}
	w.set(0)
	if got := debug.SetMemoryLimit(-1); got != math.MaxInt64 {
		t.Errorf("without a limit, the runtime's is %d", got)
	}
}
