package ark

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/e2e/internal/lan"
)

const (
	archivedFiles = 12
	archivedBytes = 20 << 10 // of every other one, which is too large to be inline
	cutsPerHost   = 10
	jobParts      = 3
)

// cutJob runs in a directory until the file $2 exists. Any error ends it.
const cutJob = `set -e
cd "$1"
for n in $(seq 1000000); do
	[ ! -e "$2" ] || exit 0
	mkdir x$n
	tar -xf "$3" -C x$n
	rm -f DONE
	for part in 0 1 2; do echo $n >part$part; done
	echo $n >DONE
	mv x$n r$n
	rm -r r$n
	sleep 0.05
done`

// TestMountCuts cuts hosts off the network while they extract an archive, remove it, and rewrite output that a marker
// guards. No call may fail, and another host must see only states that the order of the calls allows.
func TestMountCuts(t *testing.T) {
	needFUSE(t)
	t.Parallel()
	cuts, longest := mountSize(t, "CUTS", 2, 200), time.Duration(mountSize(t, "CUT_SECONDS", 5, 30))*time.Second
	here := netip.MustParseAddr("10.73.0.254")
	network, err := lan.New(1, here)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = network.Close() }) // its hosts have ended
	f := &fleet{T: t, Ensemble: ensemble.Programs(t, 3, func(e *ensemble.Ensemble, s *ensemble.Server) []string {
		for _, one := range e.Servers {
			one.Host = here.String()
		}
		return serveArgs(e, s)
	})}
	f.start()
	observer, archive, stop := f.mount(), f.archive(), filepath.Join(t.TempDir(), "stop")
	var jobs, cutters, watchers errgroup.Group
	var looks atomic.Int64
	var over atomic.Bool
	var hosts []*watchedJob
	for i := range (cuts + cutsPerHost - 1) / cutsPerHost {
		host, err := network.Host(netip.AddrFrom4([4]byte{10, 73, 0, byte(i + 1)}))
		f.must(err, os.Mkdir(observer.path(fmt.Sprint(i)), 0o755))
		m, w := f.mountOn(host.Enter), &watchedJob{dir: observer.path(fmt.Sprint(i)), host: host.Addr()}
		hosts = append(hosts, w)
		jobs.Go(func() error {
			defer w.ended.Store(true)
			_, err := runTool(t.Context(), "sh", "-c", cutJob, "job", m.path(fmt.Sprint(i)), stop, archive)
			return err
		})
	}
	for i, w := range hosts {
		watchers.Go(func() (err error) {
			defer w.ended.Store(true)
			for ; err == nil && !over.Load(); time.Sleep(time.Duration(len(hosts)) * lookEvery) {
				looks.Add(1)
				err = errors.Join(w.checkMarker(), w.checkTrees())
			}
			return err
		})
		cutters.Go(func() error {
			random := rand.New(rand.NewPCG(uint64(setting(t, "GOPHERWOOD_E2E_SEED", 1)), uint64(i)))
			for range min(cutsPerHost, cuts-i*cutsPerHost) {
				if err := w.awaitProgress(); err != nil {
					return err
				}
				time.Sleep(time.Duration(random.Int64N(int64(time.Second))))
				network.SetBoth(here, w.host, lan.Weather{Cut: true})
				time.Sleep(time.Second + time.Duration(random.Int64N(int64(longest-time.Second))))
				network.SetBoth(here, w.host, lan.Weather{})
			}
			return w.awaitProgress()
		})
	}
	err = errors.Join(cutters.Wait(), os.WriteFile(stop, nil, 0o644), jobs.Wait())
	over.Store(true)
	f.must(err, watchers.Wait())
	var rounds int64
	for _, w := range hosts {
		rounds += w.round.Load()
	}
	t.Logf("FIGURE %d cuts of up to %v on %d hosts; %d rounds of the job, and %d looks from another host",
		cuts, longest, len(hosts), rounds, looks.Load())
}

func archivedName(i int) string { return fmt.Sprintf("%02d", i) }

func archivedSize(i int) int64 { return int64(100 + i%2*archivedBytes) }

// archive returns the path of a tar file, whose names are in order.
func (f *fleet) archive() string {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for i := range archivedFiles {
		f.must(w.WriteHeader(&tar.Header{Name: archivedName(i), Mode: 0o644, Size: archivedSize(i),
			ModTime: time.Now()}))
		_, err := w.Write(pattern(uint64(i), int(archivedSize(i))))
		f.must(err)
	}
	name := filepath.Join(f.TempDir(), "files.tar")
	f.must(w.Close(), os.WriteFile(name, b.Bytes(), 0o644))
	return name
}

// watchedJob is a cutJob as another host sees it.
type watchedJob struct {
	dir   string
	host  netip.Addr
	round atomic.Int64 // the latest that was seen
	ended atomic.Bool  // the job or its watcher

	made, removed int // files of that round
}

func (w *watchedJob) awaitProgress() error {
	from := w.round.Load()
	for end := time.Now().Add(stepLimit); w.round.Load() <= from; time.Sleep(lookEvery) {
		if w.ended.Load() || time.Now().After(end) {
			return fmt.Errorf("the job on %v does not get beyond round %d", w.host, from)
		}
	}
	return nil
}

// read returns nothing for a file that is missing.
func (w *watchedJob) read(name string) ([]byte, error) {
	data, err := os.ReadFile(filepath.Join(w.dir, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return data, err
}

// checkMarker requires the output to be complete for as long as its marker is there.
func (w *watchedJob) checkMarker() error {
	var seen [jobParts + 2][]byte
	for i, name := range []string{"DONE", "part0", "part1", "part2", "DONE"} {
		var err error
		if seen[i], err = w.read(name); err != nil {
			return err
		}
	}
	differs := func(part []byte) bool { return !bytes.Equal(part, seen[0]) }
	if len(seen[0]) > 0 && !differs(seen[len(seen)-1]) && slices.ContainsFunc(seen[:], differs) {
		return fmt.Errorf("%s: the marker and the parts are %q", w.dir, seen)
	}
	return nil
}

// checkTrees requires that files appear and vanish in order and for good, and that all but the newest are whole.
func (w *watchedJob) checkTrees() error {
	entries, err := os.ReadDir(w.dir)
	i := slices.IndexFunc(entries, func(e fs.DirEntry) bool { return e.IsDir() })
	if err != nil || i < 0 {
		return err
	}
	tree := entries[i].Name()
	round, _ := strconv.ParseInt(tree[1:], 10, 64)
	if round < w.round.Load() {
		return fmt.Errorf("%s: %s is back in round %d", w.dir, tree, w.round.Load())
	} else if round > w.round.Swap(round) {
		w.made, w.removed = 0, 0
	}
	files, err := os.ReadDir(filepath.Join(w.dir, tree))
	if errors.Is(err, fs.ErrNotExist) || (err == nil && len(files) == 0) {
		return nil
	} else if err != nil {
		return err
	}
	first, _ := strconv.Atoi(files[0].Name())
	end := first + len(files)
	whole := first > 0 || strings.HasPrefix(tree, "r")
	if files[len(files)-1].Name() != archivedName(end-1) || (whole && end < archivedFiles) || first < w.removed ||
		end < w.made {
		return fmt.Errorf("%s: %s has %v, after %d files were made and %d removed", w.dir, tree, files, w.made,
			w.removed)
	}
	w.made, w.removed = end, first
	if last := end - 2; last >= first {
		data, err := w.read(filepath.Join(tree, archivedName(last)))
		if err != nil || (data != nil && !bytes.Equal(data, pattern(uint64(last), int(archivedSize(last))))) {
			return fmt.Errorf("%s: file %d of %s has %d bytes, and the next one exists: %v", w.dir, last, tree,
				len(data), err)
		}
	}
	return nil
}
