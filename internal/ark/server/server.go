// Package server is one Ark server: its storage service and, optionally, a metadata server. Both share a port; the
// metadata servers talk to each other on the next port.
package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/ark/common/foreground"
	"gopherwood/internal/ark/common/routing"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/masters"
	"gopherwood/internal/ark/storage"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/fstab"
	"gopherwood/internal/platform/lists"
	"gopherwood/internal/platform/sock"
	"gopherwood/internal/platform/vfs"
)

// Config describes a server. The command that starts it has validated the values.
type Config struct {
	ID      uint16
	Dir     string            // of the metadata, and of the disk if Disks is empty
	Disks   []string          // a directory on each disk
	Masters map[uint16]string // host:port of all metadata servers; this server is one if it is listed
	Addr    string            // advertised host:port; default: as in Masters
	Listen  string            // default: Addr
	Servers int               // that must join before data can be stored; default: the number of metadata servers
	Copies  int               // replication factor; default: 3, or the number of servers if lower
	TLS     *replica.TLSFiles // for all connections; nil: plaintext
	Logger  *slog.Logger      // nil: slog.Default()
	Rack    string            // its failure domain; empty: it shares none with another server

	ClusterName string        // replica.Config.Name of the metadata servers
	MinCopies   int           // up-to-date replicas that a write needs; see masters.Config
	ScrubRate   int64         // see storage.Config
	Quarantine  time.Duration // how long orphaned and displaced chunks are kept; default: leader.DefaultQuarantine
	CacheBytes  int64         // for the namespace and the chunk tables together; default: see cacheBytes
	MemoryLimit int64         // of the process, in bytes; 0: none

	Env Env
}

// Env is what a simulation replaces. The zero value is the real machine, with the default sizes.
type Env struct {
	FS      func(dir string) vfs.FS // of Config.Dir, and of each disk
	Listen  func(addr string) (net.Listener, error)
	Dial    func(ctx context.Context, addr string) (net.Conn, error)
	Replica func(*replica.Config) // adjusts the metadata server's configuration

	ClusterChanged func(before, after topology.Cluster) // see masters.Config

	ChunkBytes    uint32
	ChainsPerDisk int
	KeepRemoved   time.Duration
	Trash         time.Duration // see masters.Config

	CachedRows      int   // see chunkstore.Config
	CheckpointBytes int64 // likewise
}

func (e *Env) listen(addr string) (net.Listener, error) {
	if e.Listen != nil {
		return e.Listen(addr)
	}
	return net.Listen("tcp", addr)
}

func (e *Env) fs(dir string) vfs.FS {
	if e.FS != nil {
		return e.FS(dir)
	}
	return vfs.OS()
}

// Server is a running server.
type Server struct {
	cfg        Config
	budget     descriptorBudget
	cache      *database.Cache
	closeCache func()
	clients    *foreground.Activity
	wire       *wire.Server
	listen     net.Listener
	master     *masters.Master // nil: not a metadata server
	access     storage.AccessKeeper
	needsRoles atomic.Bool // see enforce
	storage    atomic.Pointer[storage.Server]
	router     *routing.Router
	source     *certs.Source // nil: no TLS
	members    *certs.Source // for Raft, which also checks the names of those that connect; nil: no TLS, or not a metadata server
	cancel     context.CancelFunc
	tasks      sync.WaitGroup
}

// Open listens and starts the metadata server, without waiting for other servers. [Server.Join] follows it.
func Open(cfg Config) (*Server, error) {
	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	if len(cfg.Disks) == 0 {
		cfg.Disks = []string{DefaultDisk(cfg.Dir)}
	}
	own, isMaster := cfg.Masters[cfg.ID]
	cfg.Addr = cmp.Or(cfg.Addr, own)
	cfg.Listen = cmp.Or(cfg.Listen, cfg.Addr)
	if err := checkRoom(&cfg); err != nil {
		return nil, err
	}
	budget, err := budgetDescriptors(sock.FileLimit(), len(cfg.Disks))
	if err != nil {
		return nil, err
	}
	s := &Server{
		clients: foreground.New(),
		cfg:     cfg, budget: budget,
		cache: database.NewCache(cacheBytes(&cfg), 1+len(cfg.Disks)),
	}
	s.closeCache = sync.OnceFunc(s.cache.Close)
	if err := s.start(isMaster); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *Server) start(isMaster bool) (err error) {
	dialer := &wire.Dialer{Dial: s.cfg.Env.Dial}
	if s.cfg.TLS != nil {
		if s.source, err = wire.Certs(s.cfg.TLS.CertFile, s.cfg.TLS.KeyFile, s.cfg.TLS.CAFile, s.cfg.Logger); err != nil {
			return err
		}
		dialer.TLS = s.source
	}
	if s.listen, err = s.cfg.Env.listen(s.cfg.Listen); err != nil {
		return fmt.Errorf("listen for clients and other servers: %w", err)
	}
	if a, ok := s.listen.Addr().(*net.TCPAddr); ok && s.source == nil && !a.IP.IsLoopback() {
		s.cfg.Logger.Warn("listening without TLS: any client that can reach this address can read, change and delete all files; see --tls-cert", "address", a.String())
	}
	s.access.Enforce = s.enforce
	if isMaster {
		if s.master, err = s.startMaster(dialer); err != nil {
			return err
		}
		s.access.Note(s.master.State().Cluster()) // it knows even without a quorum
	}
	all := lists.Map(slices.Sorted(maps.Keys(s.cfg.Masters)), func(id uint16) string { return s.cfg.Masters[id] })
	s.router = routing.New(all, dialer)
	s.router.Enforce = s.access.Note
	s.wire = &wire.Server{
		Serve: s.serve, Admit: s.admit, Stream: s.stream,
		TLS: s.source, Logger: s.cfg.Logger, MaxConns: s.budget.connections,
	}
	s.tasks.Go(func() { _ = s.wire.Listen(s.listen) }) // it ends when the listener is closed
	following, end := context.WithCancel(context.Background())
	s.cancel = end
	s.tasks.Go(func() { s.router.Run(following) })
	for _, source := range s.Certificates() {
		source.VetReloads(func(changed *certs.Source) error { return vetCertificates(following, s, source, changed) })
	}
	return nil
}

// Join opens the disks, and waits until they have joined the cluster. That needs a quorum of the metadata servers.
func (s *Server) Join(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c := storage.Config{
		Server: s.cfg.ID, Addr: s.cfg.Addr, Dirs: s.cfg.Disks, Router: s.router, Logger: s.cfg.Logger,
		FS: s.cfg.Env.FS, ScrubRate: s.cfg.ScrubRate, Quarantine: s.cfg.Quarantine, Rack: s.cfg.Rack,
		DefaultDir: slices.Equal(s.cfg.Disks, []string{DefaultDisk(s.cfg.Dir)}),
		Cache:      s.cache, CachedRows: s.cfg.Env.CachedRows, CheckpointBytes: s.cfg.Env.CheckpointBytes,
		CertificateProblems: func() []wire.CertificateProblem { return certificateProblems(s.source, s.cfg.Addr) },
		Handles:             semaphore.NewWeighted(int64(s.budget.handles)), Clients: s.clients,
		MemoryLimit: s.cfg.MemoryLimit, Access: &s.access,
	}
	if s.cfg.Env.FS == nil { // these look at the real machine
		c.UnlistedDir, c.CheckMounted = s.unlistedDir(), fstab.CheckMounted
	}
	if s.master != nil {
		c.MasterDir, c.MetadataBytes = s.masterDir(), s.master.State().DatabaseBytes
		c.AwaitMember, c.Complaints = s.master.Replica().Sync, s.master.Complaints
		go func() { // the disks may be waiting for this metadata server, so give up if it stops
			defer cancel()
			select {
			case <-s.master.Replica().Done():
			case <-s.master.State().DatabaseFailed():
			case <-ctx.Done():
			}
		}()
	}
	disks, err := storage.Start(ctx, c)
	if err != nil {
		return cmp.Or(s.Err(), err)
	}
	s.storage.Store(disks)
	return nil
}

// DefaultDisk returns the directory of the disk of a server without Config.Disks.
func DefaultDisk(dataDir string) string { return filepath.Join(dataDir, "disk") }

// unlistedDir returns the directory of the default disk, if that exists and is not among Config.Disks.
func (s *Server) unlistedDir() string {
	dir := DefaultDisk(s.cfg.Dir)
	own, err := os.Stat(filepath.Join(dir, "disk.json"))
	listed := func(d string) bool {
		other, err := os.Stat(filepath.Join(d, "disk.json"))
		return err == nil && os.SameFile(own, other)
	}
	if err != nil || slices.ContainsFunc(s.cfg.Disks, listed) {
		return ""
	}
	return dir
}

func (s *Server) masterDir() string { return filepath.Join(s.cfg.Dir, MasterDirName) }

func (s *Server) startMaster(dialer *wire.Dialer) (*masters.Master, error) {
	peers := make(map[uint16]string, len(s.cfg.Masters))
	for id, addr := range s.cfg.Masters {
		next, err := NextPort(addr)
		if err != nil {
			return nil, fmt.Errorf("metadata server %d: %w", id, err)
		}
		peers[id] = next
	}
	listen, err := NextPort(s.cfg.Listen)
	if err != nil {
		return nil, err
	}
	secured, err := s.memberTLS()
	if err != nil {
		return nil, err
	}
	env := &s.cfg.Env
	rc := replica.Config{
		Dir: s.masterDir(), ServerID: s.cfg.ID, Peers: peers, Joinable: len(peers) == 1, Listen: listen, TLS: secured, Logger: s.cfg.Logger,
		ManualMembership: true, // a server that is listed for its disks does not get a vote
		Dial:             env.Dial,
	}
	rc.Program, rc.Name = "ark", s.cfg.ClusterName
	rc.Evidence = findOldData(&s.cfg)
	if env.Listen != nil {
		if rc.Listener, err = env.Listen(listen); err != nil {
			return nil, err
		}
	}
	if env.Replica != nil {
		env.Replica(&rc)
	}
	changed := func(before, after topology.Cluster) {
		s.access.Note(after) // before any request sees the change
		if env.ClusterChanged != nil {
			env.ClusterChanged(before, after)
		}
	}
	return masters.Start(masters.Config{
		Replica: rc, MinCopies: s.cfg.MinCopies, Quarantine: s.cfg.Quarantine, ChunkBytes: env.ChunkBytes, ChainsPerDisk: env.ChainsPerDisk,
		KeepRemoved: env.KeepRemoved, Trash: env.Trash, Servers: s.cfg.Servers, Copies: s.cfg.Copies, Dialer: dialer, Logger: s.cfg.Logger,
		ClusterChanged: changed, FS: env.fs(s.cfg.Dir), Cache: s.cache,
		Addr: s.cfg.Addr, Masters: s.cfg.Masters, Clients: s.clients,
	})
}

// memberTLS reads the certificates for Raft here, not in package replica, so that Certificates can return them.
func (s *Server) memberTLS() (_ *peer.TLS, err error) {
	t := s.cfg.TLS
	if t == nil {
		return nil, nil
	}
	s.members, err = certs.Open(certs.Options{
		Name: "members", Log: s.cfg.Logger, CheckClientName: true, Revoke: true,
		Key:   certs.Store{Setting: "the certificate", File: t.CertFile, KeyFile: t.KeyFile},
		Trust: certs.Store{Setting: "the CA certificates", File: t.CAFile},
	})
	if err != nil {
		return nil, err
	}
	s.members.Watch()
	return &peer.TLS{Source: s.members, Dial: !t.DialPlain, AlsoPlain: t.AlsoPlain, Authorize: s.authorizeMember}, nil
}

// NextPort returns addr with its port incremented.
func NextPort(addr string) (string, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return "", err
	}
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil || n == 0 || n == 65535 {
		return "", fmt.Errorf("%q has no port from 1 to 65534", addr)
	}
	return net.JoinHostPort(host, strconv.FormatUint(n+1, 10)), nil
}

// serve dispatches a request: the kinds from wire.KindWrite on are for storage, the others for the metadata server.
func (s *Server) serve(r *wire.Request) {
	switch r.Kind {
	case wire.KindQuery, wire.KindLookups, wire.KindCommand, wire.KindRead, wire.KindReads, wire.KindWrite:
		s.clients.Note()
	}
	disks := s.storage.Load()
	switch refusal := s.authorizeRequest(r); {
	case refusal != nil:
		r.Drop()
		r.Refuse(refusal)
	case r.Kind >= wire.KindWrite && disks != nil:
		disks.Serve(r)
	case r.Kind >= wire.KindWrite:
		r.Refuse(wire.Refused(wire.NotReady, "server %d is starting", s.cfg.ID))
	case s.master != nil:
		s.master.Serve(r)
	default:
		r.Refuse(wire.Refused(wire.NotLeader, "server %d is not a metadata server", s.cfg.ID))
	}
}

func (s *Server) admit(ctx context.Context, k wire.Kind, n int) (func(), error) {
	if disks := s.storage.Load(); disks != nil {
		return disks.Admit(ctx, k, n)
	}
	return func() {}, nil
}

func (s *Server) stream(r *wire.Request, n int) {
	if disks := s.storage.Load(); disks != nil && s.authorizeRequest(r) == nil {
		disks.Stream(r, n)
	}
}

// Master returns the local metadata server, or nil.
func (s *Server) Master() *masters.Master { return s.master }

// Storage returns the storage service, or nil before Join has returned.
func (s *Server) Storage() *storage.Server { return s.storage.Load() }

// Config returns the server's configuration, with the defaults filled in.
func (s *Server) Config() Config { return s.cfg }

// TLS returns a configuration for other listeners that require the same certificates, or nil without TLS.
func (s *Server) TLS() *tls.Config {
	if s.source == nil {
		return nil
	}
	return s.source.ServerConfig()
}

// Certificates returns the key material in use.
func (s *Server) Certificates() []*certs.Source {
	return slices.DeleteFunc([]*certs.Source{s.source, s.members}, func(c *certs.Source) bool { return c == nil })
}

// Cluster returns the last known topology.
func (s *Server) Cluster() topology.Cluster {
	f, _ := s.router.Cluster()
	return f
}

// Err returns why the server can no longer work, or nil.
func (s *Server) Err() error {
	switch disks := s.storage.Load(); {
	case disks != nil && disks.Replaced() != nil:
		return disks.Replaced()
	case s.master != nil: // its vote counts even if all disks have failed
		return s.master.Err()
	case disks != nil:
		return disks.Err()
	}
	return nil
}

// Corrupt returns the error of a database that was found to be corrupt while the server ran, or nil. The server is then to be
// closed and started again, which verifies that database, and has it refilled if that confirms it.
func (s *Server) Corrupt() error {
	if s.master != nil && errors.Is(s.master.Err(), database.ErrCorrupt) {
		return s.master.Err()
	}
	if disks := s.storage.Load(); disks != nil {
		return disks.Corrupt()
	}
	return nil
}

// Shutdown transfers the metadata leadership, if this server has it, and stops.
func (s *Server) Shutdown(ctx context.Context) error {
	if s.master == nil {
		return s.Close()
	}
	err := s.master.Shutdown(ctx)
	return errors.Join(err, s.Close())
}

// Close stops at once.
func (s *Server) Close() error {
	var errs []error
	if s.listen != nil {
		_ = s.listen.Close() // stops accepting connections
	}
	if s.wire != nil { // start has succeeded
		s.wire.Close()
		s.cancel()
		s.router.Close()
	}
	if disks := s.storage.Swap(nil); disks != nil {
		errs = append(errs, disks.Close())
	}
	if s.master != nil {
		errs = append(errs, s.master.Close())
	}
	s.tasks.Wait()
	s.closeCache()
	for _, source := range s.Certificates() {
		source.Close()
	}
	return errors.Join(errs...)
}
