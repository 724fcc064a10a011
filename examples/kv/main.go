// Command kv is a replicated key-value store with an HTTP API of its own, on package replica/service.
//
//	kv --id 1 --dir /tmp/kv1 --http :8001 --peers 1=:7001,2=:7002,3=:7003        and 2 and 3 likewise
//	curl -X PUT -d blue localhost:8001/keys/sky
//	curl localhost:8002/keys/sky                       linearizable; with ?stale=1 what this server knows
//	curl -X DELETE localhost:8003/keys/sky
//	gopherwood cluster members --admin localhost:8001
package main

import (
	"context"
	"errors"
	"flag"
	"io"
	"log"
	"net/http"
	"time"

	"gopherwood/replica"
	"gopherwood/replica/admin"
	"gopherwood/replica/service"
)

// keys is the replicated state.
type keys map[string]string

// change sets a key; a nil value deletes it.
type change struct {
	Key   string
	Value *string
}

const errNotFound service.Error = "there is no such key"

var store = service.Define[keys, struct{}](nil)

// write reports whether the key was there.
var write = service.NewCommand(store, "write", func(tx *service.Tx[keys, struct{}], c change) (bool, error) {
	_, existed := (*tx.State)[c.Key]
	switch {
	case c.Value != nil:
		(*tx.State)[c.Key] = *c.Value
	case existed:
		delete(*tx.State, c.Key)
	default:
		return false, errNotFound
	}
	return existed, nil
})

var read = service.NewQuery(store, "read", func(v service.View[keys], key string) (string, error) {
	if value, exists := (*v.State)[key]; exists {
		return value, nil
	}
	return "", errNotFound
})

func handler(s *service.Service) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /keys/{key...}", func(w http.ResponseWriter, req *http.Request) {
		get := read.Read
		if req.URL.Query().Get("stale") != "" {
			get = read.ReadOwn
		}
		value, err := get(req.Context(), s, req.PathValue("key"))
		if err != nil {
			fail(w, err)
			return
		}
		_, _ = io.WriteString(w, value) // the client may have gone
	})
	apply := func(w http.ResponseWriter, req *http.Request, value *string) {
		ctx, cancel := context.WithTimeout(req.Context(), 10*time.Second)
		defer cancel()
		if existed, err := write.Do(ctx, s, change{req.PathValue("key"), value}); err != nil {
			fail(w, err)
		} else if !existed {
			w.WriteHeader(http.StatusCreated)
		}
	}
	mux.HandleFunc("PUT /keys/{key...}", func(w http.ResponseWriter, req *http.Request) {
		value, err := io.ReadAll(http.MaxBytesReader(w, req.Body, 1<<20))
		if err != nil {
			http.Error(w, err.Error(), http.StatusRequestEntityTooLarge)
			return
		}
		apply(w, req, new(string(value)))
	})
	mux.HandleFunc("DELETE /keys/{key...}", func(w http.ResponseWriter, req *http.Request) { apply(w, req, nil) })
	mux.Handle(admin.Prefix, s.Handler())
	return mux
}

func fail(w http.ResponseWriter, err error) {
	status := http.StatusServiceUnavailable
	switch {
	case errors.Is(err, errNotFound):
		status = http.StatusNotFound
	case errors.Is(err, service.ErrOutcomeUnknown): // the change may have been applied
		status = http.StatusGatewayTimeout
	}
	http.Error(w, err.Error(), status)
}

func main() {
	id := flag.Uint("id", 1, "this server's ID")
	dir := flag.String("dir", "kv-data", "data directory")
	addr := flag.String("http", ":8001", "client address")
	list := flag.String("peers", "", "all servers, as 1=host:7001,2=host:7001; empty: standalone")
	flag.Parse()
	peers, err := replica.ParsePeers(*list)
	if err != nil {
		log.Fatal("kv: ", err)
	}
	s, err := service.Start(replica.Config{Dir: *dir, ServerID: uint16(*id), Peers: peers}, store, service.Options{})
	if err != nil {
		log.Fatal("kv: ", err)
	}
	go func() { log.Fatal("kv: ", http.ListenAndServe(*addr, handler(s))) }()
	if err := s.Run(context.Background()); err != nil {
		log.Fatal("kv: ", err)
	}
}
