// Command ledger is a replicated ledger whose state lives in Pebble: an example of a durable state machine for package
// replica. README.md shows how to run it.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"math"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/cockroachdb/pebble/vfs"

	"gopherwood/replica"
)

func main() {
	id := flag.Uint("id", 1, "server ID")
	dir := flag.String("dir", "ledger-data", "data directory; the Raft log goes into DIR/raft, the database into DIR/db")
	addr := flag.String("http", "127.0.0.1:8001", "address of the HTTP API")
	peers := flag.String("peers", "", "all servers, as 1=host:7001,2=host:7001 (default: standalone)")
	flag.Parse()
	if err := run(*id, *dir, *addr, *peers); err != nil {
		log.Fatal("ledger: ", err)
	}
}

func run(id uint, dir, addr, peerList string) error {
	if id == 0 || id > math.MaxUint16 {
		return fmt.Errorf("--id must be 1 to %d", math.MaxUint16)
	}
	peers, err := replica.ParsePeers(peerList)
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	defer listener.Close()
	s, err := openStore(vfs.Default, filepath.Join(dir, "db"), current)
	if err != nil {
		return err
	}
	config := replica.Config{Dir: filepath.Join(dir, "raft"), ServerID: uint16(id), Peers: peers}
	config.Version = current.version
	r, err := replica.Start(config, s)
	if err != nil {
		return errors.Join(err, s.Close())
	}
	return serve(&service{r, s}, listener)
}

// serve runs until a signal or a failure. After a failure the process just exits: that is as safe as a crash, and a
// flush could wait forever on a broken disk.
func serve(s *service, listener net.Listener) error {
	server := &http.Server{Handler: s.handler(), ReadHeaderTimeout: requestTimeout}
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()
	signaled, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	select {
	case err := <-failed:
		return err
	case <-s.replica.Done():
		return s.replica.Err()
	case <-signaled.Done():
	}
	ctx, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
	defer cancel()
	// The database closes last, when neither the replica nor a request uses it.
	if err := errors.Join(s.replica.Shutdown(ctx), server.Shutdown(ctx)); err != nil {
		return err
	}
	return s.store.Close()
}
