package ark

import (
	"bytes"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/ark/common/topology"
)

// The feature levels of the releases that work only with their own servers and clients.
const (
	secondLevel = 0
	thirdLevel  = 3
	fourthLevel = 8
)

// TestUpgrade upgrades a cluster of each release. That of 0.5.0 goes one server at a time, and one is downgraded on the
// way, while clients of both versions write and verify files. Earlier ones are killed as a whole, and again while they
// convert their data. In the end it restores a backup that the release has taken. Each earlier one is also started
// without one of its servers.
func TestUpgrade(t *testing.T) {
	need(t)
	needLongRun := func(t *testing.T) {
		if setting(t, "GOPHERWOOD_E2E_SECONDS", 25) < longRun {
			t.Skip("this release is covered by `make ark`")
		}
	}
	t.Run("0.2.0", func(t *testing.T) {
		needLongRun(t)
		u := startRelease(t, ensemble.SecondRelease, secondLevel, 1)
		u.backUp() // a snapshot of a chunk table would need four times as many writes as with 0.3.0
		u.convertAll()
		u.addServer()
		u.verify()
		u.restore()
		u.loseDisks()
	})
	t.Run("0.3.0", func(t *testing.T) {
		needLongRun(t)
		u := startRelease(t, ensemble.ThirdRelease, thirdLevel, 1)
		u.snapshotChunkTables()
		u.backUp()
		u.convertAll()
		u.verify()
		u.restore()
	})
	t.Run("0.4.0", func(t *testing.T) {
		needLongRun(t)
		upgradeWithoutConversion(t, ensemble.FourthRelease, fourthLevel)
	})
	t.Run("0.5.0", func(t *testing.T) {
		upgradeWithoutConversion(t, ensemble.Released, topology.MinLevel)
	})
	for _, old := range []struct {
		name    string
		release ensemble.Target
		level   uint16
	}{
		{"0.2.0", ensemble.SecondRelease, secondLevel},
		{"0.3.0", ensemble.ThirdRelease, thirdLevel},
		{"0.4.0", ensemble.FourthRelease, fourthLevel},
	} {
		t.Run("lost-server-"+old.name, func(t *testing.T) {
			needLongRun(t)
			startRelease(t, old.release, old.level, 1).upgradeWithoutLastServer()
		})
	}
}

// upgradeWithoutLastServer kills all servers, and starts this version on the data of all but one.
func (u *upgrade) upgradeWithoutLastServer() {
	for _, s := range u.Servers {
		s.Kill()
	}
	last := len(u.Servers) - 1
	for _, s := range u.Servers[:last] {
		u.must(s.Use(ensemble.Gopherwood), s.Start())
	}
	u.awaitStatus(u.look, "only the next level waits for the lost server", func(s *ark.Status) bool {
		return s.FeatureLevel == int(topology.MinLevel) && slices.Equal(s.UpgradeWaits, []uint16{uint16(u.Servers[last].ID)})
	})
	u.replaceOldClient()
	u.readEarlyFiles(u.look)
	u.nextRoundTrip()
	if report, err := u.look.Check(u.Context(), ark.CheckOptions{}); err != nil || report.OrphanedChunks > 0 {
		u.Errorf("fsck: %+v, %v", report, err)
	}
}

// replaceOldClient has this version's commands take over. Those that the servers can tell from 0.5.0's are refused.
func (u *upgrade) replaceOldClient() {
	if u.level < fourthLevel {
		u.old.refused(1, "use version 0.5.0 or later", "mkdir", "/refused")
	}
	u.client = u.now
}

// upgradeWithoutConversion tests a release whose data directories this version uses as they are.
func upgradeWithoutConversion(t *testing.T, release ensemble.Target, level uint16) {
	u := startRelease(t, release, level, upgradeDisks)
	u.old.cluster(0, "", "backup", "backup", "--admin", u.Servers[0].AdminURL())
	u.rollWithoutConversion()
	u.checkStriping()
	u.checkSnapshot()
	u.verify()
	u.restore()
}

// upgrade is a cluster that begins with a release.
type upgrade struct {
	*run
	release  ensemble.Target
	level    int    // the release's highest feature level
	old, now *shell // of the release, and of this version
	client   *shell // the one of those that makes the round trips
	rand     *rand.Rand
	first    *firstProtocol // nil if isSupported

	sparse     []byte       // the contents of /sparse
	smallFiles int          // that snapshotChunkTables has written
	rounds     atomic.Int64 // round trips of the old client
}

// startRelease starts three servers of a release, and writes some files.
func startRelease(t *testing.T, release ensemble.Target, level uint16, disks int) *upgrade {
	var flags []string
	for i := 0; i < disks && disks > 1; i++ {
		flags = append(flags, fmt.Sprint("--disk=disk", i)) // in the server's working directory
	}
	r := &run{
		fleet: newGrowingFleet(t, 1, flags...), seconds: setting(t, "GOPHERWOOD_E2E_SECONDS", 25),
		seed: setting(t, "GOPHERWOOD_E2E_SEED", int(time.Now().UnixNano()%1e6)),
	}
	t.Logf("seed %d", r.seed)
	env := "GOPHERWOOD_ARK=" + r.Connect()
	u := &upgrade{run: r, release: release, level: int(level), old: newShell(t, env), now: newShell(t, env)}
	u.client = u.old
	var err error
	u.old.path, err = ensemble.Binary(release)
	u.must(err)
	for _, s := range u.Servers {
		u.must(s.Use(release))
	}
	u.start()
	u.look = u.dial()
	u.awaitStatus(u.look, "the release has its level", func(s *ark.Status) bool { return s.FeatureLevel == u.level })
	u.load = &load{seed: uint64(u.seed), began: time.Now(), clients: []*ark.Client{u.look}, fault: u.fault}
	u.load.light, u.rand = true, u.load.chance(writers+1)
	if u.isSupported() {
		u.sparse = u.writeSparse(u.look, "/sparse")
	} else {
		u.first = u.dialFirstProtocol()
		u.sparse = sparseContents()
		u.must(u.first.write(u.Context(), "/sparse", []byte(sparseData), sparseOffsets...))
	}
	for range earlyFiles {
		u.nextRoundTrip()
	}
	return u
}

// isSupported reports whether this version's client can use the release's servers.
func (u *upgrade) isSupported() bool { return u.level >= int(topology.MinLevel) }

// startLoad has this version's client begin to write and verify files.
func (u *upgrade) startLoad() {
	u.must(u.load.makeDirs(u.Context()))
	u.load.run(u.Context())
}

// snapshotChunkTables writes small files, whose data goes to the logs of the chunk tables, until each has a snapshot.
func (u *upgrade) snapshotChunkTables() {
	u.until("each chunk table has a snapshot", func() (bool, string) {
		var all sync.WaitGroup
		for range loggedAtOnce {
			name, data := loggedFile(u.smallFiles)
			u.smallFiles++
			all.Go(func() {
				if err := u.first.write(u.Context(), name, data, 0); err != nil {
					u.fault(err.Error())
				}
			})
		}
		all.Wait()
		lacks := func(s *ensemble.Server) bool { return !hasSnapshot(filepath.Join(diskDir(s), "table")) }
		return !slices.ContainsFunc(u.Servers, lacks), fmt.Sprint(u.smallFiles, " files")
	})
}

// backUp takes a backup with the release, and leaves each server with a snapshot of the namespace.
func (u *upgrade) backUp() {
	u.old.cluster(0, "", "backup", "backup", "--admin", u.Servers[0].AdminURL())
	for _, s := range u.Servers {
		u.old.cluster(0, "", "snapshot", "--admin", s.AdminURL())
		if !hasSnapshot(masterDir(s)) {
			u.Fatalf("server %d has no snapshot of the namespace", s.ID)
		}
	}
}

// convertAll stops all servers, and starts this version on their data.
func (u *upgrade) convertAll() {
	defer u.load.end()
	u.restart(func() {
		for _, s := range u.Servers {
			u.convert(s)
		}
	})
	u.awaitStatus(u.look, "the level rises", func(s *ark.Status) bool {
		return s.FeatureLevel == int(topology.MaxLevel) && s.Chains.MinCopies == 2 && s.LastCheck.CheckedFiles > 0
	})
	u.replaceOldClient()
	u.load.again(u.nextRoundTrip)
	u.checkRefusal(u.Servers[0])
	u.startLoad()
	for range u.killsEach() {
		s := u.Servers[u.rand.IntN(len(u.Servers))]
		u.killAfter(s, startKillWindow)
		u.resume(s)
	}
}

// rollWithoutConversion upgrades all servers under load. The first one is downgraded with its data on the way.
func (u *upgrade) rollWithoutConversion() {
	if !u.isSupported() {
		u.restart(func() {
			for _, s := range u.Servers {
				u.must(s.Use(ensemble.Gopherwood))
			}
		})
		u.release = ensemble.Gopherwood
		u.replaceOldClient()
	}
	u.startLoad()
	defer u.load.end()
	u.load.again(u.nextRoundTrip)
	restart := func(i int, version ensemble.Target) {
		u.must(u.Servers[i].Terminate(), u.Servers[i].Use(version))
		u.resume(u.Servers[i])
	}
	restart(0, ensemble.Gopherwood)
	restart(1, ensemble.Gopherwood)
	restart(0, u.release)
	restart(2, ensemble.Gopherwood)
	restart(0, ensemble.Gopherwood)
	u.awaitStatus(u.look, "the level rises, and backups begin", func(s *ark.Status) bool {
		return s.FeatureLevel == int(topology.MaxLevel) && len(s.Backup.Servers) == len(u.Servers)
	})
}

// checkStriping checks that a file of either client uses all disks, and that the upgrade has moved nothing.
func (u *upgrade) checkStriping() {
	u.awaitStatus(u.look, "the new table is made", func(s *ark.Status) bool { return s.Movement.Settled })
	sum := func(metric string) (byDisk map[string]float64) {
		byDisk = make(map[string]float64)
		pattern := regexp.MustCompile(`(?m)^\w*` + metric + `(\{.*\}) (\S+)$`)
		for _, s := range u.Servers {
			for _, m := range pattern.FindAllStringSubmatch(u.awaitHTTP(s, "/metrics", http.StatusOK), -1) {
				byDisk[fmt.Sprint(s.ID, m[1])], _ = strconv.ParseFloat(m[2], 64) // one that is no number counts as 0
			}
		}
		if len(byDisk) != len(u.Servers)*upgradeDisks {
			u.Fatalf("%s has %v", metric, byDisk)
		}
		return byDisk
	}
	// The chains come in rounds that use every disk once, in any order. A file may begin in the middle of a round.
	data := make([]byte, 2*upgradeDisks*chunkBytes)
	fill(data, 3, 1, 0)
	for _, pair := range [][2]*shell{{u.client, u.now}, {u.now, u.client}} {
		before := sum("written_bytes_total")
		put := pair[0].command(u.Context(), "put", "-", "/striped")
		put.Stdin = bytes.NewReader(data)
		if u.must(put.Run()); pair[1].ok("cat", "/striped") != string(data) {
			u.Error("the other version reads other data")
		}
		for disk, bytes := range sum("written_bytes_total") {
			if bytes-before[disk] < chunkBytes {
				u.Errorf("%s has written %.0f bytes to disk %s", pair[0].path, bytes-before[disk], disk)
			}
		}
	}
	for disk, bytes := range sum("moved_bytes_total") {
		if bytes > 0 {
			u.Errorf("%.0f bytes have moved from disk %s", bytes, disk)
		}
	}
}

// killsEach is how often a server is killed after a start, in each step.
func (u *upgrade) killsEach() int { return 1 + u.seconds/longRun }

// convert restarts a server with this version, and kills it while it starts.
func (u *upgrade) convert(s *ensemble.Server) {
	u.must(s.Use(ensemble.Gopherwood), s.Start())
	// On a busy machine, a delay from the start of the process would usually end before any conversion.
	dir := []string{masterDir(s), filepath.Join(diskDir(s), "table")}[u.rand.IntN(2)]
	u.until("a conversion begins", func() (bool, string) {
		_, err := os.Stat(filepath.Join(dir, "database"))
		return err == nil, s.LogTail()
	})
	u.killAfter(s, conversionKillWindow)
	for range u.killsEach() {
		u.must(s.Start())
		u.killAfter(s, startKillWindow)
	}
}

// killAfter kills a server at a random moment within a window.
func (u *upgrade) killAfter(s *ensemble.Server, window time.Duration) {
	time.Sleep(time.Duration(u.rand.Int64N(int64(window))))
	if !s.Running() {
		u.Fatalf("server %d has exited with code %d: %s", s.ID, s.ExitCode(), s.LogTail())
	}
	s.Kill()
	u.kills = append(u.kills, &kill{at: u.load.now(), server: s.ID})
}

// resume starts a server, and waits until the cluster can do without another one.
func (u *upgrade) resume(s *ensemble.Server) {
	u.must(s.Start())
	u.awaitHTTP(s, "/readyz", http.StatusOK)
	u.settle()
}

// settle waits until the old client makes progress, and all chains are whole.
func (u *upgrade) settle() {
	before := u.rounds.Load()
	u.until("the old client goes on", func() (bool, string) { return u.rounds.Load() > before+1, "" })
	u.until("all chains are whole", func() (bool, string) { return whole(u.Context(), u.look) })
}

// checkRefusal starts the release on converted directories. It must say why it exits, and leave the data unchanged.
func (u *upgrade) checkRefusal(s *ensemble.Server) {
	u.must(s.Terminate())
	before := u.dataFiles(s)
	out, code := u.old.run(serveArgs(u.Ensemble, s)[1:]...)
	if code != 1 || !strings.Contains(out, "use the version that wrote it") && !strings.Contains(out, "start the version that is") {
		u.Errorf("the release exits with code %d on converted directories, and prints: %s", code, out)
	}
	if after := u.dataFiles(s); !maps.Equal(before, after) {
		u.Errorf("the release has changed converted directories from\n%v to\n%v", before, after)
	}
	u.resume(s)
}

// dataFiles returns the size and modification time of a server's files, except for those that every start rewrites.
func (u *upgrade) dataFiles(s *ensemble.Server) map[string]string {
	files := map[string]string{}
	u.must(fs.WalkDir(os.DirFS(dataDir(s)), ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || slices.Contains([]string{"LOCK", "identity", "local", "watermark"}, d.Name()) {
			return err
		}
		info, err := d.Info()
		if err == nil {
			files[path] = fmt.Sprint(info.Size(), info.ModTime().UnixNano())
		}
		return err
	}))
	return files
}

// addServer adds a fourth server while a client works.
func (u *upgrade) addServer() {
	u.load.stop.Store(false)
	u.load.again(u.nextRoundTrip)
	defer u.load.end()
	_, err := u.look.Admin().Configure(u.Context(), ark.Change{MoveRate: 1 << 30})
	u.must(err)
	began := time.Now()
	u.grow()
	u.awaitStatus(u.look, "the fourth server has its share", func(s *ark.Status) bool { return balanced(s, u.Servers) })
	u.Logf("FIGURE the fourth server had its share after %.1f s", time.Since(began).Seconds())
}

// verify reads all files, and runs fsck.
func (u *upgrade) verify() {
	u.load.light = false
	u.roundTrip(u.client, 0)
	for n := range uint64(u.rounds.Load()) {
		u.readBack(u.client, n+1)
	}
	u.readAll(u.load.clients)
	u.readEarlyFiles(u.look)
	if report, err := u.look.Check(u.Context(), ark.CheckOptions{}); err != nil || report.AffectedFiles+report.OrphanedChunks > 0 {
		u.Errorf("fsck: %+v, %v", report, err)
	}
	u.Logf("FIGURE %d kills; %d small files, %d writes and %d reads of the new client, and %d round trips of the old one",
		len(u.kills), u.smallFiles, u.load.tally.calls[writes], u.load.tally.calls[reads], u.rounds.Load())
}

// readEarlyFiles verifies what was written before the backup.
func (u *upgrade) readEarlyFiles(c *ark.Client) {
	for n := range uint64(earlyFiles) {
		u.readBack(u.now, n+1)
	}
	for n := range u.smallFiles {
		name, want := loggedFile(n)
		if got, err := c.ReadFile(u.Context(), name); err != nil || !bytes.Equal(got, want) {
			u.Fatalf("%s differs: %v", name, err)
		}
	}
	if got, err := c.ReadFile(u.Context(), "/sparse"); err != nil || !bytes.Equal(got, u.sparse) || u.client.ok("cat", "/sparse") != string(u.sparse) {
		u.Errorf("the sparse file differs: %v", err)
	}
}

// restore replaces the metadata by the release's backup, with this version.
func (u *upgrade) restore() {
	u.must(u.look.Close())
	u.restart(func() {
		for _, s := range u.Servers {
			u.must(os.RemoveAll(masterDir(s)))
		}
		u.now.cluster(0, "", "restore", filepath.Join(u.old.dir, "backup"), "--data-dir", masterDir(u.Servers[0]), "--id", "1")
	})
	c := u.dial()
	u.awaitStatus(c, "the level rises again, and all chains are whole", func(s *ark.Status) bool {
		return s.FeatureLevel == int(topology.MaxLevel) && s.Chains.All > 0 && s.Chains.Whole == s.Chains.All
	})
	u.readEarlyFiles(c)
	u.now.refused(3, "file does not exist", "cat", "/old0") // newer than the backup
	if report, err := c.Check(u.Context(), ark.CheckOptions{}); err != nil || report.AffectedFiles > 0 {
		u.Errorf("fsck after the restore: %+v, %v", report, err)
	}
}

// loseDisks checks that lost data which the release has written is an error, and not zeros.
func (u *upgrade) loseDisks() {
	u.replaceDisks(u.Servers...)
	u.now.ok("promote", "--apply")
	u.now.refused(1, "part of the file is missing", "cat", "/old1")
}

func (u *upgrade) nextRoundTrip() {
	time.Sleep(roundTripPause)
	u.roundTrip(u.client, uint64(u.rounds.Add(1)))
}

func masterDir(s *ensemble.Server) string { return filepath.Join(dataDir(s), "master") }

// hasSnapshot says whether the directory of a replica has a snapshot file.
func hasSnapshot(dir string) bool {
	files, _ := filepath.Glob(filepath.Join(dir, "log", "*.snap")) // the pattern is valid
	return len(files) > 0
}

func loggedFile(n int) (name string, data []byte) {
	data = make([]byte, loggedBytes)
	fill(data, 2, uint64(n+1), 0)
	return fmt.Sprint("/small", n), data
}

func oldFile(n uint64) (name string, data []byte) {
	data = make([]byte, 1+n*1_234_567%(6<<20))
	fill(data, 1, n, 0)
	return fmt.Sprint("/old", n), data
}

// roundTrip puts a file and reads it back.
func (r *run) roundTrip(s *shell, n uint64) {
	name, data := oldFile(n)
	put := s.command(r.Context(), "put", "-", name)
	put.Stdin = bytes.NewReader(data)
	if out, err := put.CombinedOutput(); err != nil {
		r.fault(fmt.Sprintf("put %s: %v: %s", name, err, out))
	}
	r.readBack(s, n)
}

func (r *run) readBack(s *shell, n uint64) {
	name, data := oldFile(n)
	if got, err := s.command(r.Context(), "cat", name).Output(); err != nil || !bytes.Equal(got, data) {
		r.fault(fmt.Sprintf("cat %s: %d of %d bytes, %v", name, len(got), len(data), err))
	}
}

// writeSparse makes a file with an absent first chunk, a short one and another absent one, and returns its contents.
func (f *fleet) writeSparse(c *ark.Client, name string) []byte {
	w, err := c.Create(f.Context(), name, 0o644)
	f.must(err)
	for _, off := range sparseOffsets {
		_, err := w.WriteAt([]byte(sparseData), off)
		f.must(err)
	}
	f.must(w.Close())
	return sparseContents()
}

const sparseData = "data"

var sparseOffsets = []int64{5 << 20, 13 << 20}

func sparseContents() []byte {
	all := make([]byte, slices.Max(sparseOffsets)+int64(len(sparseData)))
	for _, off := range sparseOffsets {
		copy(all[off:], sparseData)
	}
	return all
}
