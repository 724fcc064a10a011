package ark_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log"

	"gopherwood/ark"
	"gopherwood/internal/ark/arktest"
	"gopherwood/internal/platform/sock/socktest"
)

// Read a batch of samples with one request to each server.
func ExampleClient_ReadFiles() {
	ctx := context.Background()
	c, stop := dialExample(ctx) // a program calls ark.Dial
	defer stop()
	if err := errors.Join(c.WriteFile(ctx, "/cat.txt", []byte("meow")), c.WriteFile(ctx, "/dog.txt", []byte("woof"))); err != nil {
		log.Fatal(err)
	}

	names := []string{"/dog.txt", "/fish.txt", "/cat.txt"}
	for i, file := range c.ReadFiles(ctx, names) {
		switch {
		case errors.Is(file.Err, fs.ErrNotExist):
			fmt.Println(names[i], "is missing")
		case file.Err != nil:
			log.Fatal(file.Err)
		default:
			fmt.Printf("%s: %s\n", names[i], file.Value)
		}
	}
	// Output:
	// /dog.txt: woof
	// /fish.txt is missing
	// /cat.txt: meow
}

// dialExample starts a server in memory, and connects to it.
func dialExample(ctx context.Context) (c *ark.Client, stop func()) {
	network := &socktest.SlowNetwork{}
	cfg, _ := arktest.MemoryConfig(network)
	s, err := arktest.StartServer(ctx, cfg)
	if err == nil {
		c, err = ark.Dial(ctx, ark.Config{Servers: []string{arktest.MemoryAddr}, Dial: network.Dial})
	}
	if err != nil {
		log.Fatal(err)
	}
	return c, func() {
		c.Close()
		s.Close()
	}
}
