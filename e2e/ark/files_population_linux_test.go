package ark

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"gopherwood/ark"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/test/poll"
)

const largeDir = "/large"

// manifest is what a later run needs to know to reuse a cluster's directory.
type manifest struct {
	Ports [maxMasters]struct{ Client, Admin int } // the cluster's metadata has the addresses
	Top   string                                  // the parent of all directories; empty: the root
	Large int                                     // files with lower numbers are in largeDir
	Size  int                                     // the files in the end
	Files int                                     // those with lower numbers have been created; 0 until the cluster is seeded
}

// population is a cluster with numbered files. The number determines a file's path and its contents.
type population struct {
	*fleet
	manifest
	root    string
	limit   time.Duration     // of each phase
	core    *client.Client    // for commands and lookups
	clients []*ark.Client     // for files with data
	dirs    []namespace.Inode // by number; 0 is largeDir
}

// startPopulation starts the cluster in root. If that is new, it has the empty ones of the files that shape describes.
func startPopulation(t *testing.T, root string, shape manifest, limit time.Duration) *population {
	p := &population{fleet: &fleet{T: t}, manifest: shape, root: root, limit: limit}
	saved, err := os.ReadFile(p.manifestPath())
	if !errors.Is(err, fs.ErrNotExist) {
		p.must(err, json.Unmarshal(saved, &p.manifest))
	}
	p.Ensemble = ensemble.Programs(t, maxMasters, func(e *ensemble.Ensemble, s *ensemble.Server) []string {
		for i, one := range e.Servers { // the arguments of each have the addresses of all
			ports := &p.Ports[i]
			if ports.Client == 0 {
				ports.Client, ports.Admin = one.ClientPort, one.AdminPort
			}
			one.ClientPort, one.PeerPort, one.AdminPort = ports.Client, ports.Client+1, ports.Admin
		}
		s.Dir = filepath.Join(root, fmt.Sprint("server-", s.ID))
		p.must(os.MkdirAll(s.Dir, 0o755))
		return serveArgs(e, s)
	})
	if p.Files == 0 {
		p.seed()
		p.Files = 1
	}
	p.save()
	began := time.Now()
	for _, s := range p.Servers {
		p.must(s.Start())
	}
	p.awaitReady()
	p.Logf("the servers are ready after %s", since(began))
	for range populateClients {
		cfg := p.config()
		cfg.Timeout = p.limit
		c, err := ark.Dial(t.Context(), cfg)
		p.must(err)
		t.Cleanup(func() { _ = c.Close() }) // every write has been acknowledged
		p.clients = append(p.clients, c)
	}
	p.core = p.connect()
	t.Cleanup(func() { _ = p.core.Close() })
	p.must(p.core.AwaitUsable(t.Context()))
	return p
}

func (p *population) manifestPath() string { return filepath.Join(p.root, "manifest.json") }

func (p *population) save() {
	b, err := json.Marshal(p.manifest)
	temp := p.manifestPath() + ".new"
	p.must(err, os.WriteFile(temp, b, 0o644))
	p.must(os.Rename(temp, p.manifestPath()))
}

// connect returns a client as soon as a server responds. The caller closes it.
func (p *population) connect() *client.Client {
	c, err := client.New(client.Config{Servers: p.config().Servers, Timeout: p.limit})
	p.must(err)
	p.await("a server responds", func(ctx context.Context) error { return c.Connect(ctx) })
	return c
}

// await retries something for up to the limit of a phase, unless a server has ended.
func (p *population) await(what string, try func(context.Context) error) {
	p.Helper()
	poll.Options{Timeout: p.limit, Interval: lookEvery}.NoError(p, what, func() error {
		ctx, cancel := context.WithTimeout(p.Context(), client.DialTime)
		err := try(ctx)
		if cancel(); err == nil {
			return nil
		}
		for _, s := range p.Servers {
			if !s.Running() {
				p.Fatalf("%s: server %d has ended with code %d", what, s.ID, s.ExitCode())
			}
		}
		return err
	})
}

// awaitReady waits until all replicas of all servers are up to date.
func (p *population) awaitReady() {
	p.Helper()
	for _, s := range p.Servers {
		p.await("the servers are ready", func(ctx context.Context) error { _, err := adminGet(ctx, s, "/readyz"); return err })
	}
}

func (p *population) status() *ark.Status {
	p.Helper()
	s, err := p.clients[0].Status(p.Context())
	p.must(err)
	return s
}

func (p *population) roles() (leader, follower *ensemble.Server) {
	id := int(p.status().Leader)
	return p.Servers[id-1], p.Servers[id%len(p.Servers)]
}

// followLeader saves the requests of core a detour through a follower.
func (p *population) followLeader() {
	_, err := p.core.Space(p.Context(), 0)
	p.must(err)
}

func (p *population) dirOf(i int) int {
	if i < p.Large {
		return 0
	}
	return 1 + (i-p.Large)/smallEntries
}

func dirPath(dir int) string {
	if dir == 0 {
		return largeDir
	}
	return fmt.Sprintf("/dir-%05d", dir)
}

func fileName(i int) string { return fmt.Sprintf("file-%07d", i) }

func (p *population) path(i int) string { return p.Top + dirPath(p.dirOf(i)) + "/" + fileName(i) }

// contents derives a file's data from its path.
func contents(path string) []byte {
	sum := uint64(crc32.ChecksumIEEE([]byte(path)))
	return pattern(sum+1, leastFileBytes+int(sum%(mostFileBytes-leastFileBytes+1)))
}

// complete creates the files with data that are missing, and returns how many that were.
func (p *population) complete() int {
	p.followLeader()
	p.findDirs(p.dirOf(p.Size-1) + 1)
	var created atomic.Int64
	ctx, stop := context.WithCancel(p.Context())
	var logger errgroup.Group
	logger.Go(func() error { p.logProgress(ctx, &created); return nil })
	defer func() { stop(); _ = logger.Wait() }()
	for p.Files < p.Size {
		end := min(p.Size, p.Files+populateBatch)
		p.must(inParallel(ctx, dataCreators, p.Files/dataEvery, (end+dataEvery-1)/dataEvery, func(ctx context.Context, k int) error {
			defer created.Add(1)
			name := p.path(k * dataEvery)
			return p.clients[k%len(p.clients)].WriteFile(ctx, name, contents(name))
		}))
		p.Files = end
		p.save()
	}
	return int(created.Load())
}

// findDirs finds the first n directories.
func (p *population) findDirs(n int) {
	from := len(p.dirs)
	p.dirs = append(p.dirs, make([]namespace.Inode, n-from)...)
	p.must(inParallel(p.Context(), rateInFlight, from, n, func(ctx context.Context, dir int) error {
		found, err := p.core.Ask(ctx, &wire.Query{Path: p.Top + dirPath(dir)})
		if err == nil {
			p.dirs[dir] = found.Attr.ID
		}
		return err
	}))
}

func (p *population) logProgress(ctx context.Context, created *atomic.Int64) {
	for before := int64(0); ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(progressEvery):
		}
		now := created.Load()
		p.Logf("%d files, %.0f per second", now, float64(now-before)/progressEvery.Seconds())
		before = now
	}
}

// createCommand creates an empty file without opening it.
func createCommand(dir namespace.Inode, name string) *wire.Command {
	set := &namespace.Update{Mode: new(uint32(0o644))}
	return &wire.Command{Op: wire.OpCreateAt, Dir: dir, Name: name, Node: &wire.Node{}, Set: set}
}

// randomWithData returns the number of a file that has data.
func (p *population) randomWithData() int { return rand.IntN(p.Files) / dataEvery * dataEvery }

// verifySample reads random files.
func (p *population) verifySample() {
	p.Helper()
	n := min(sampleFiles, p.Files/sampleShare+1)
	p.must(inParallel(p.Context(), rateInFlight, 0, 2*n, func(ctx context.Context, k int) error {
		i, want := rand.IntN(p.Files), []byte(nil)
		if k < n {
			i = p.randomWithData()
		}
		if i%dataEvery == 0 {
			want = contents(p.path(i))
		}
		return p.verify(ctx, p.path(i), want)
	}))
}

func (p *population) verify(ctx context.Context, name string, want []byte) error {
	got, err := p.clients[0].ReadFile(ctx, name)
	if err == nil {
		err = sameBytes(got, want)
	}
	if err != nil {
		return fmt.Errorf("verify %s: %w", name, err)
	}
	return nil
}

// extraName returns a new name for a file that is not part of the numbered ones.
func extraName() string { return fmt.Sprintf("extra-%016x", rand.Uint64()) }

// extraPath returns a new path outside the large directory.
func extraPath() string { return "/" + extraName() }

// inParallel calls do for the numbers in [from, to), until one call fails.
func inParallel(ctx context.Context, goroutines, from, to int, do func(context.Context, int) error) error {
	g, ctx := errgroup.WithContext(ctx)
	var taken atomic.Int64
	for range goroutines {
		g.Go(func() error {
			for {
				i := from + int(taken.Add(1)) - 1
				if i >= to || ctx.Err() != nil {
					return ctx.Err()
				}
				if err := do(ctx, i); err != nil {
					return err
				}
			}
		})
	}
	return g.Wait()
}
