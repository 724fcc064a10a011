package ark

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"testing"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/testenv"
)

// TestMountTraffic measures how much data a mount reads from the servers for the access patterns of a training job.
func TestMountTraffic(t *testing.T) {
	needFUSE(t)
	testenv.Long(t)
	f := startAlone(t)
	t.Run("PageFaults", func(t *testing.T) { randomPageFaults(f.in(t)) })
	t.Run("SecondEpoch", func(t *testing.T) { secondEpoch(f.in(t)) })
}

var readBytesMetric = regexp.MustCompile(`(?m)^ark_mount_read_bytes_total (\S+)$`)

// mountWithMetrics also returns a function that tells how much data the mount has read.
func (f *fleet) mountWithMetrics(flags ...string) (m *mount, readBytes func() int64) {
	f.Helper()
	port, err := socktest.FreePort()
	f.must(err)
	m = f.mount(append(flags, "--metrics-address", fmt.Sprint("127.0.0.1:", port))...)
	return m, func() int64 {
		metrics := f.awaitHTTP(&ensemble.Server{ID: m.ID, Host: "127.0.0.1", AdminPort: port}, "/metrics", http.StatusOK)
		match := readBytesMetric.FindStringSubmatch(metrics)
		if match == nil {
			f.Fatalf("the metrics lack %s:\n%s", readBytesMetric, metrics)
		}
		n, err := strconv.ParseFloat(match[1], 64)
		f.must(err)
		return int64(n)
	}
}

func randomPageFaults(f *fleet) {
	want := pattern(1, pageFaults<<20)
	f.must(f.dial().WriteFile(f.Context(), "/shard", want))
	m, readBytes := f.mountWithMetrics()
	mapped := f.mapShared(f.open(m.path("shard"), os.O_RDONLY), len(want), unix.PROT_READ)
	for _, mib := range rand.New(rand.NewPCG(1, 0)).Perm(pageFaults) {
		start := mib<<20 + 1<<19
		f.must(sameBytes(mapped[start:start+pageBytes], want[start:start+pageBytes]))
	}
	each := readBytes() / pageFaults
	if each < pageBytes || each > bytesPerFault {
		f.Errorf("a page fault reads %d bytes, want between %d and %d", each, pageBytes, bytesPerFault)
	}
	f.Logf("FIGURE a random page fault reads %d KiB", each>>10)
}

// secondEpoch reads a dataset twice. The kernel has room for it, but the mount has none for its attributes.
func secondEpoch(f *fleet) {
	c, want := f.dial(), pattern(1, namespace.MaxInline+1)
	f.must(c.Mkdir(f.Context(), "/dataset", 0o755))
	eachFile := func(parallel int, do func(name string) error) {
		var g errgroup.Group
		g.SetLimit(parallel)
		for i := range epochFiles {
			g.Go(func() error { return do(fmt.Sprint("/dataset/", i)) })
		}
		f.must(g.Wait())
	}
	eachFile(listingCreators, func(name string) error { return c.WriteFile(f.Context(), name, want) })
	m, readBytes := f.mountWithMetrics("--memory", "64MiB")
	epoch := func() int64 {
		before := readBytes()
		eachFile(epochReaders, func(name string) error {
			got, err := os.ReadFile(m.path(name))
			if err != nil {
				return err
			}
			return sameBytes(got, want)
		})
		return readBytes() - before
	}
	first := epoch()
	second := epoch()
	// A kernel with proactive reclaim evicts some idle pages even if it has free memory.
	if first < int64(epochFiles*len(want)) || second > first/20 {
		f.Errorf("the epochs read %d and %d bytes, want all of the dataset and almost nothing", first, second)
	}
	f.Logf("FIGURE the first epoch read %d bytes, and the second %d", first, second)
}
