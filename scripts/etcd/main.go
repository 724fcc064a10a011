// Etcd-load puts the loads of `gopherwood bench` on an etcd cluster, through etcd's own client, and prints the fields of
// bench's JSON that scripts/compare reads. This module also builds the server: `go tool server`.
//
//	set      Put of one of 1,000 keys
//	create   Put of a new key. Unlike a create, it does not check that the key is absent
//	get      serializable Get of one of 1,000 keys; like ZooKeeper's reads, it is answered locally
//	notify   one watcher for each connection; the next Put follows when all have seen the last
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"
)

type options struct {
	op, servers, pids  string
	connections, depth int
	duration, warmup   time.Duration
}

func main() {
	var o options
	flag.StringVar(&o.op, "op", "set", "set, create, get or notify")
	flag.StringVar(&o.servers, "server", "127.0.0.1:2379", "client addresses, separated by commas")
	flag.StringVar(&o.pids, "pid", "", "the servers' process IDs, separated by commas")
	flag.IntVar(&o.connections, "connections", 1, "connections, spread over the servers")
	flag.IntVar(&o.depth, "depth", 1, "requests in flight on each")
	flag.DurationVar(&o.duration, "duration", 4*time.Second, "of the measurement")
	flag.DurationVar(&o.warmup, "warmup", time.Second, "of the load before it")
	flag.Parse()
	if err := run(o); err != nil {
		fmt.Fprintln(os.Stderr, "etcd-load:", err)
		os.Exit(1)
	}
}

func run(o options) error {
	const patience = time.Minute // for the cluster to start, and for the setup
	ctx, stop := context.WithTimeout(context.Background(), patience+o.warmup+o.duration)
	defer stop()
	g, ctx := errgroup.WithContext(ctx)
	l := &load{group: g, prefix: fmt.Sprintf("/bench/%d/", time.Now().UnixNano())}
	servers := strings.Split(o.servers, ",")
	for i := range o.connections {
		c, err := clientv3.New(clientv3.Config{Endpoints: []string{servers[i%len(servers)]}, Logger: zap.NewNop()}) // it would log each request that the end cancels
		if err != nil {
			return err
		}
		defer c.Close()
		l.clients = append(l.clients, c)
	}
	if err := l.start(ctx, o.op, o.depth); err != nil {
		return err
	}
	time.Sleep(o.warmup)
	r, err := l.meter.measure(o.duration, o.pids)
	failed := context.Cause(ctx)
	stop()
	_ = g.Wait() // failed has what ended the load early
	if err = errors.Join(failed, err); err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(r)
}
