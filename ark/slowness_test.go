package ark_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/admin"
	"gopherwood/internal/ark/arktest"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/certs/certtest"
	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/testenv"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

// slowDisk is a disk in memory whose syncs take time.
type slowDisk struct {
	vfs.FS
	syncTime     atomic.Int64
	stalledUntil atomic.Int64 // Unix nanoseconds
}

func (d *slowDisk) stall(length time.Duration) {
	d.stalledUntil.Store(time.Now().Add(length).UnixNano())
}

func (d *slowDisk) wait() {
	time.Sleep(time.Until(time.Unix(0, d.stalledUntil.Load())))
	time.Sleep(time.Duration(d.syncTime.Load()))
}

func (d *slowDisk) SyncDir(dir string) error {
	d.wait()
	return d.FS.SyncDir(dir)
}

func (d *slowDisk) Create(name string) (vfs.File, error) {
	f, err := d.FS.Create(name)
	if err != nil {
		return nil, err
	}
	return slowFile{f, d}, nil
}

// OpenLog denies direct I/O, so that every durable write has a sync.
func (d *slowDisk) OpenLog(name string, create bool) (vfs.File, bool, error) {
	f, _, err := d.FS.OpenLog(name, create)
	if err != nil {
		return nil, false, err
	}
	return slowFile{f, d}, false, nil
}

type slowFile struct {
	vfs.File
	disk *slowDisk
}

func (f slowFile) Sync() error {
	f.disk.wait()
	return f.File.Sync()
}

// slowCluster is three servers with the production timeouts, in virtual time. Each is a metadata server, and has a disk
// for the metadata and some for data.
type slowCluster struct {
	*cluster
	network socktest.SlowNetwork
	disks   map[string]*slowDisk // by directory
	tls     *ark.TLS
	client  *ark.Client
	files   int          // that have been written
	changes atomic.Int64 // of the topology
}

// withSlowCluster runs a test with servers that are not started yet.
func withSlowCluster(t *testing.T, name string, dataDisks int, test func(*slowCluster)) {
	t.Run(name, func(t *testing.T) {
		virtualtime.Test(t, func(t *testing.T) {
			c := &slowCluster{disks: make(map[string]*slowDisk)}
			c.network.BytesPerSecond = 1 << 30
			config := func(cfg *server.Config) {
				logIfVerbose(t, cfg, slog.LevelInfo)
				cfg.Dir = c.addDisk(cfg.ID, "metadata")
				for i := range dataDisks {
					cfg.Disks = append(cfg.Disks, c.addDisk(cfg.ID, fmt.Sprint("data", i)))
				}
				cfg.Env.FS = func(dir string) vfs.FS { return c.disks[dir] }
				cfg.Env.Dial, cfg.Env.ChunkBytes = c.network.DialSlow, slowChunk
				cfg.Env.ClusterChanged = func(_, _ topology.Cluster) { c.changes.Add(1) }
			}
			options := arktest.Options{Servers: 3, Network: &c.network, Config: config, StartTimeout: 5 * time.Minute}
			c.cluster = &cluster{t, arktest.New(t, options)}
			t.Cleanup(c.close)
			test(c)
		})
	})
}

// slowChunk is large enough for a connection of its own.
const slowChunk = 128 << 10

func (c *slowCluster) addDisk(id uint16, name string) (dir string) {
	dir, mem := fmt.Sprint("/", id, "/", name), vfstest.NewMem(1)
	mem.SetCapacity(2 << 30) // with room for inline data
	c.disks[dir] = &slowDisk{FS: mem}
	return dir
}

func (c *slowCluster) useTLS() {
	dir, ca := c.TempDir(), certtest.NewAuthority(c, "ca")
	cert, key := ca.Issue(c, certtest.Leaf{Name: "ark"}).Files(c, dir, "ark")
	c.tls = &ark.TLS{CertFile: cert, KeyFile: key, CAFile: ca.File(c, dir, "ca.crt")}
	for i := range c.Configs {
		c.Configs[i].TLS = &replica.TLSFiles{CertFile: cert, KeyFile: key, CAFile: c.tls.CAFile}
	}
}

// startAll starts the servers and a client.
func (c *slowCluster) startAll() {
	c.StartAll()
	c.connect()
}

// connect replaces the client.
func (c *slowCluster) connect() {
	c.Helper()
	if c.client != nil {
		c.must(c.client.Close())
	}
	var err error
	c.client, err = dialAsRoot(c.Context(), ark.Config{Servers: c.Addrs(), Dial: c.network.DialSlow, TLS: c.tls})
	c.must(err)
}

func (c *slowCluster) stopAll() {
	if c.client != nil {
		c.client.Close()
		c.client = nil
	}
	c.StopAll()
}

func (c *slowCluster) close() {
	c.setSyncTime(0)
	c.stopAll()
	time.Sleep(time.Hour) // syncs and packets in flight
}

func (c *slowCluster) setSyncTime(d time.Duration) {
	for _, disk := range c.disks {
		disk.syncTime.Store(int64(d))
	}
}

// awaitHealthy waits until all chains are whole, and checks that no server has stopped and no disk is out of service.
func (c *slowCluster) awaitHealthy() {
	c.Helper()
	awaitStatus(c, c.client, "all chains are whole", isWhole)
	for i, s := range c.Servers {
		c.must(s.Err())
		for k, d := range s.Storage().Stats().Disks {
			if d.State.Bad != "" {
				c.Fatalf("server %d, disk %d: %s", i+1, k, d.State.Bad)
			}
		}
	}
}

// writeAndRead writes a small and a large file, and reads them and the first ones.
func (c *slowCluster) writeAndRead() {
	c.Helper()
	name := func(i int) string { return fmt.Sprint("/", i) }
	data := func(i int) []byte { return some(i, 1000+i%2*2*slowChunk) }
	for range 2 {
		began := time.Now()
		c.must(c.client.WriteFile(c.Context(), name(c.files), data(c.files)))
		written := time.Now()
		for _, i := range []int{c.files, c.files % 2} {
			if got, err := c.client.ReadFile(c.Context(), name(i)); err != nil || !bytes.Equal(got, data(i)) {
				c.Fatalf("%s: %d bytes, %v", name(i), len(got), err)
			}
		}
		c.Logf("written in %v, read twice in %v", written.Sub(began), time.Since(written))
		c.files++
	}
}

// keepsServing starts the cluster, and checks that it serves during a fault, in the end without changes of chains.
func (c *slowCluster) keepsServing(fault func()) {
	c.startAll()
	c.awaitHealthy()
	c.writeAndRead()
	fault()
	c.writeAndRead()
	c.awaitHealthy()
	before := c.changes.Load()
	c.connect()
	c.writeAndRead()
	if n := c.changes.Load() - before; n > 0 {
		c.Errorf("the topology has changed %d times", n)
	}
	c.must(c.client.Close())
}

// A replica with a slow disk waits for a neighbor that is somewhat slower still.
func TestUnequalSlowDisks(t *testing.T) {
	withSlowCluster(t, "2 to 5s", 1, func(c *slowCluster) {
		c.startAll()
		c.awaitHealthy()
		c.writeAndRead()
		before := c.changes.Load()
		set := func(id uint16, d time.Duration) { c.disks[c.Configs[id-1].Disks[0]].syncTime.Store(int64(d)) }
		for id := range uint16(3) {
			set(id+1, 1900*time.Millisecond) // below the least hang limit
		}
		c.writeAndRead()
		set(2, 5*time.Second)
		c.writeAndRead()
		if n := c.changes.Load() - before; n > 0 {
			c.Errorf("the topology has changed %d times", n)
		}
	})
}

// get requests a path of the first server's admin port.
func (c *slowCluster) get(path string) string {
	h, w, r := admin.New(c.Servers[0]), httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, path, nil)
	defer h.Close()
	r.TLS = &tls.ConnectionState{PeerCertificates: []*x509.Certificate{{}}}
	h.ServeHTTP(w, r)
	return w.Body.String()
}

func TestHealthTellsSlowFromDown(t *testing.T) {
	withSlowCluster(t, "new connections hang", 1, func(c *slowCluster) {
		var hangs atomic.Bool
		c.Configs[0].Env.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			if hangs.Load() {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return c.network.DialSlow(ctx, addr)
		}
		shows := func(path, want string) {
			if got := c.get(path); !strings.Contains(got, want) {
				c.Errorf("%s lacks %q: %s", path, want, got)
			}
		}
		c.startAll()
		c.awaitHealthy()
		if c.Servers[0].Master().Status() != nil { // a leader needs no connection for the status
			c.must(c.Servers[0].Master().Replica().TransferLeadership(c.Context()))
			time.Sleep(5 * time.Second)
		}
		hangs.Store(true)
		shows(admin.HealthPath, "leader is slow")
		shows("/ui/", "<h1>The metadata leader is slow")
		c.Stop(1)
		c.Stop(2)
		shows(admin.HealthPath, "no file can be read")
		shows("/ui/", "<h1>No metadata leader responds")
	})
}

// Leases need cluster time, which the metadata servers commit ahead.
func TestReadsOutlastShortMetadataStall(t *testing.T) {
	withSlowCluster(t, "7s", 1, func(c *slowCluster) {
		c.startAll()
		c.awaitHealthy()
		c.writeAndRead()
		for range 3 {
			time.Sleep(4 * time.Second)
			for _, cfg := range c.Configs {
				c.disks[cfg.Dir].stall(7 * time.Second)
			}
			for range 15 {
				began := time.Now()
				if _, err := c.client.ReadFile(c.Context(), "/0"); err != nil || time.Since(began) > 100*time.Millisecond {
					c.Fatalf("after %v: %v", time.Since(began), err)
				}
				time.Sleep(500 * time.Millisecond)
			}
		}
	})
}

func TestStallAtStart(t *testing.T) {
	testenv.Long(t)
	for _, disks := range []int{1, 2} {
		withSlowCluster(t, fmt.Sprint("all of ", disks), disks, func(c *slowCluster) {
			for _, cfg := range c.Configs {
				for i, dir := range cfg.Disks {
					c.disks[dir].stall(time.Minute + time.Duration(i)*time.Second)
				}
			}
			c.startAll()
			c.awaitHealthy()
			c.writeAndRead()
		})
	}
	withSlowCluster(t, "after one disk has been opened", 2, func(c *slowCluster) {
		c.disks["/1/data1"].stall(time.Minute)
		time.AfterFunc(time.Second, func() { c.disks["/1/data0"].stall(59 * time.Second) })
		c.startAll()
		c.awaitHealthy()
	})
	withSlowCluster(t, "one of 2", 2, func(c *slowCluster) {
		c.startAll()
		c.awaitHealthy()
		c.Stop(0)
		c.disks["/1/data1"].stall(time.Minute)
		began := time.Now()
		c.Start(0)
		if disks := c.Servers[0].Storage().Stats().Disks; time.Since(began) > 15*time.Second || disks[0].State.Bad != "" || disks[1].State.Bad == "" {
			c.Errorf("after %v: %+v", time.Since(began), disks)
		}
	})
}

func TestOneDiskHangs(t *testing.T) {
	testenv.Long(t)
	withSlowCluster(t, "after a slow period", 1, func(c *slowCluster) {
		c.startAll()
		c.setSyncTime(1500 * time.Millisecond)
		c.writeAndRead()
		c.setSyncTime(0)
		c.writeAndRead()
		time.Sleep(time.Minute)
		c.awaitHealthy()
		c.disks["/1/data0"].stall(time.Minute)
		began := time.Now()
		if c.writeAndRead(); time.Since(began) > 3*time.Second {
			c.Errorf("writes waited for %v", time.Since(began))
		}
		time.Sleep(time.Minute)
	})
}
