// Command registry runs a server or a client of the example in docs/replica/service.md.
//
//	registry --id 1 --dir r1 --addr localhost:8001 --peers 1=localhost:7001,2=localhost:7002,3=localhost:7003
//	registry --addr localhost:8001 --claim a:80    becomes the master, until it is ended
//	registry --addr localhost:8001 --follow        prints the changes
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"strings"
	"time"

	"gopherwood/examples/registry"
	"gopherwood/replica"
	"gopherwood/replica/service"
)

var (
	id      = flag.Uint("id", 1, "this server's ID")
	dir     = flag.String("dir", "registry-data", "this server's data directory")
	peers   = flag.String("peers", "", "all servers, as 1=host:7001,2=host:7001; empty: standalone")
	addr    = flag.String("addr", "localhost:8001", "this server's address for clients; for a client, a list of those")
	claim   = flag.String("claim", "", "run a client that registers this address as the master's")
	follows = flag.Bool("follow", false, "run a client that prints the changes")
)

func main() {
	flag.Parse()
	if err := run(context.Background()); err != nil {
		log.Fatal("registry: ", err)
	}
}

func run(ctx context.Context) error {
	if *claim == "" && !*follows {
		return serve(uint16(*id), *dir, *peers, *addr)
	}
	members := strings.Split(*addr, ",")
	client, err := service.NewClient(service.ClientConfig{Members: members}) // {"localhost:8001"}
	if err != nil {
		return err
	}
	defer client.Close()
	if *follows {
		return follow(ctx, client)
	}
	return work(ctx, client, *claim)
}

func serve(id uint16, dir, peerList, listen string) error {
	peers, err := replica.ParsePeers(peerList) // "1=localhost:7001,2=localhost:7002,3=localhost:7003"
	if err != nil {
		return err
	}
	config := replica.Config{Name: "registry", ServerID: id, Dir: dir, Peers: peers}
	s, err := service.Start(config, registry.Registry, service.Options{Listen: listen}) // "localhost:8001"
	if err != nil {
		return err
	}
	return s.Run(context.Background()) // until SIGINT or SIGTERM
}

func work(ctx context.Context, client service.Conn, address string) error {
	lease, err := service.Grant(ctx, client, 10*time.Second)
	if err != nil {
		return err
	}
	token, err := registry.Claim.Do(ctx, client, registry.Entry{Key: "master", Value: address, Lease: lease.ID})
	if err != nil {
		return errors.Join(err, lease.Revoke(ctx))
	}
	fmt.Println("this is the master, with the token", token)
	<-lease.Context().Done() // do the master's work until then
	return context.Cause(lease.Context())
}

func follow(ctx context.Context, client service.Conn) error {
	for {
		entries, cursor, err := registry.List.ReadWithCursor(ctx, client, struct{}{})
		if err != nil {
			return err
		}
		fmt.Println("the entries are", entries)
		for change, err := range registry.Registry.Watch(ctx, client, cursor) {
			if errors.Is(err, service.ErrGap) {
				break // read them again
			} else if err != nil {
				return err
			}
			fmt.Println("changed:", change.Event)
		}
	}
}
