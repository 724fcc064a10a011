package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// mountable is a file system that -mount can measure.
type mountable struct {
	name, title string
	durability  string
	peer        bool     // it has three replicas, and is not Ark
	version     []string // the command that prints it, for those from Debian's packages

	// start starts the servers, on the data that the stage has, and calls mountTwice.
	start func(*bench, context.Context) error
}

// mountables are in the order of the table.
var mountables = []mountable{
	{name: onlyArk, title: "Ark", durability: "at close", start: (*bench).startArk},
	{name: arkBaseline, title: "Ark baseline", durability: "at close", start: (*bench).startArk},
	{name: onlyMoose, title: "MooseFS", durability: "neither at close nor at fsync", peer: true,
		version: []string{"mfsmaster", "-v"}, start: (*bench).startMoose},
	{name: onlyGluster, title: "GlusterFS", durability: "at fsync", peer: true,
		version: []string{"glusterd", "--version"}, start: (*bench).startGluster},
	{name: onlySeaweed, title: "SeaweedFS", durability: "neither at close nor at fsync", peer: true,
		start: (*bench).startSeaweed},
	{name: onlyDisk, title: "disk", durability: "at fsync, one copy", start: (*bench).startDisk},
}

func mountableNamed(name string) mountable {
	return mountables[slices.IndexFunc(mountables, func(m mountable) bool { return m.name == name })]
}

func (b *bench) startArk(ctx context.Context) (err error) {
	if b.ark, err = startGopherwood(ctx, b.stage, b.Program); err != nil {
		return err
	}
	if b.HasSocket {
		b.socket = filepath.Join(b.Dir, "socket")
	}
	port := 7490
	return b.mountTwice(ctx, func(m *mount) {
		port++
		m.remote = &remoteProfile{address: fmt.Sprint("127.0.0.1:", port)}
		m.command = []string{b.Program, "ark", "mount", m.dir, "--servers", strings.Join(b.ark.addrs, ","),
			"--debug-address", m.remote.address}
		if b.HasSocket && m.dir == b.reader {
			m.command, m.scratch = append(m.command, "--socket", b.socket), b.socket
		}
	})
}

func (b *bench) startSeaweed(ctx context.Context) error {
	w, err := startSeaweed(ctx, b.stage, b.Program)
	if err != nil {
		return err
	}
	defer w.Close()
	return b.mountTwice(ctx, func(m *mount) {
		cache := m.name + "-cache" // relative, as the path of a socket must be short
		m.scratch = filepath.Join(b.stage.dir, cache)
		m.command = []string{b.Program, "mount", "-filer=127.0.0.1:8888", "-replication=002", "-dir=" + m.dir,
			"-cacheDir=" + cache, "-localSocket=" + m.name + ".socket"}
	})
}

func (b *bench) startDisk(context.Context) error {
	b.writer = filepath.Join(b.stage.dir, "files")
	b.reader = b.writer
	return os.MkdirAll(b.writer, 0o755)
}
