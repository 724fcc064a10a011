// Command registry shows what replaces ZooKeeper's sessions, ephemeral nodes and watches in a service on package
// replica. docs/guides/replica-leases.md explains it.
//
//	registry --id 1 --dir /tmp/r1 --http :8001 --peers 1=:7001,2=:7002,3=:7003    and 2 and 3 likewise
//	curl -X POST 'localhost:8001/leases?ttl=10s'                   prints the lease's ID
//	curl -X PUT localhost:8001/leases/ID                           renews it
//	curl -X PUT 'localhost:8002/keys/master?lease=ID&value=a:80'   prints a fencing token
//	curl 'localhost:8003/keys/master?seen=TOKEN'                   waits for a change
//	curl -X POST localhost:8001/upgrade                            enables the next line
//	curl -X DELETE localhost:8001/leases/ID
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"gopherwood/replica"
	"gopherwood/replica/admin"
)

// requestTimeout also bounds a blocking read, so that a member that is cut off cannot keep its readers for ever.
const requestTimeout = 10 * time.Second

// read is a linearizable read that waits for a change. After the timeout it returns the unchanged entry.
func (s *service) read(ctx context.Context, key, seen string) (entry, error) {
	if err := s.r.Sync(ctx); err != nil {
		return entry{}, err
	}
	e, _ := s.m.await(ctx, key, seen)
	return e, nil
}

func (s *service) handler() http.Handler {
	mux := http.NewServeMux()
	route := func(pattern string, serve func(context.Context, *http.Request) (any, error)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, req *http.Request) {
			ctx, cancel := context.WithTimeout(req.Context(), requestTimeout)
			defer cancel()
			if result, err := serve(ctx, req); err != nil {
				http.Error(w, err.Error(), statusOf(err))
			} else {
				w.Header().Set("Content-Type", "text/plain; charset=utf-8")
				fmt.Fprintln(w, result)
			}
		})
	}
	route("POST /leases", func(ctx context.Context, req *http.Request) (any, error) {
		ttl, _ := time.ParseDuration(req.FormValue("ttl")) // Apply refuses 0
		return s.do(ctx, command{Op: "grant", TTL: ttl})
	})
	route("PUT /leases/{id}", func(ctx context.Context, req *http.Request) (any, error) {
		return s.do(ctx, command{Op: "renew", Lease: req.PathValue("id")})
	})
	route("DELETE /leases/{id}", func(ctx context.Context, req *http.Request) (any, error) {
		return s.do(ctx, command{Version: 1, Op: "revoke", Lease: req.PathValue("id")})
	})
	route("PUT /keys/{key}", func(ctx context.Context, req *http.Request) (any, error) {
		key, value := req.PathValue("key"), req.FormValue("value")
		return s.do(ctx, command{Op: "create", Key: key, Value: value, Lease: req.FormValue("lease")})
	})
	route("GET /keys/{key}", func(ctx context.Context, req *http.Request) (any, error) {
		e, err := s.read(ctx, req.PathValue("key"), req.FormValue("seen"))
		return fmt.Sprintf("%v %q", e.Created, e.Value), err
	})
	route("POST /upgrade", func(ctx context.Context, _ *http.Request) (any, error) { return s.upgrade(ctx) })
	mux.Handle(admin.Prefix, admin.Handler(s.r, admin.Options{}))
	return mux
}

func statusOf(err error) int {
	switch {
	case errors.Is(err, errInvalid), errors.Is(err, replica.ErrTooLarge):
		return http.StatusBadRequest
	case errors.Is(err, errNoLease):
		return http.StatusGone
	case errors.Is(err, errTaken), errors.Is(err, errVersion):
		return http.StatusConflict
	}
	return http.StatusServiceUnavailable
}

func main() {
	id := flag.Uint("id", 1, "this server's ID")
	dir := flag.String("dir", "registry-data", "data directory")
	name := flag.String("name", "registry", "name of this deployment")
	addr := flag.String("http", ":8001", "client address")
	list := flag.String("peers", "", "all servers, as 1=host:7001,2=host:7001; empty: standalone")
	flag.Parse()
	peers, err := replica.ParsePeers(*list)
	if err != nil {
		log.Fatal("registry: ", err)
	}
	s := &service{m: newMachine()}
	config := replica.Config{Dir: *dir, Name: *name, Version: version, ServerID: uint16(*id), Peers: peers}
	if s.r, err = replica.Start(config, s.m); err != nil {
		log.Fatal("registry: ", err)
	}
	go s.lead()
	serving, endReads := context.WithCancel(context.Background())
	server := &http.Server{Addr: *addr, Handler: s.handler()}
	server.BaseContext = func(net.Listener) context.Context { return serving }
	go func() {
		if err := server.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
			log.Fatal("registry: ", err)
		}
	}()
	signaled, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	select {
	case <-signaled.Done():
	case <-s.r.Done():
		log.Fatal("registry: ", s.r.Err())
	}
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	err = s.r.Shutdown(ctx) // accepted commands get their results
	endReads()
	if err = errors.Join(err, server.Shutdown(ctx)); err != nil {
		log.Fatal("registry: ", err)
	}
}
