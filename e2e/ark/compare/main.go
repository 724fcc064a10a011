// Command compare measures Ark, other file systems and the disk under them, in turns, and prints a table.
//
//	make ark-compare                                          three rounds, of less than two minutes each
//	go run ./e2e/ark/compare -only disk,ark                   without SeaweedFS
//	go run ./e2e/ark/compare -only ark -profile profiles      writes a profile of every process for each load
//	make ark-compare ARGS=-mount                              through the FUSE mounts, also of MooseFS and GlusterFS
//	go run ./e2e/ark/compare -mount -only ark -rows reads     some rows of that; -help lists them
//	go run ./e2e/ark/compare -mount -only ark -baseline old   against another Ark binary
//
// GOPHERWOOD_E2E_BINARY names a prebuilt Ark binary.
//
// Each has three servers with three copies of all data, on one disk, and on loopback in a network of its own. So a file
// system can write a third of what the disk can. It needs Linux and root.
//
// SeaweedFS is the program weed on PATH. Without one, micromamba, mamba or conda installs conda-forge's package into
// .cache/seaweedfs. Its version is printed below the table.
//
// A write counts when its data are on the disks of all copies. SeaweedFS answers as soon as the kernels have them. With
// fsync=true its three servers sync each part of a file first, though the filer never syncs names: so it is measured.
// Only small files are written in both ways.
//
// Before each load the disk gets what it has not, and the kernel forgets all files. CPU is the time of all servers and
// of the client; what the kernel writes later, on its own account, is in nobody's.
//
// With -mount, each system has its default settings and two mounts: one writes, and the other reads and verifies. The
// data sets of the read workloads are written once. In each round, each system's servers are started on those data for
// the read workloads, and then on an empty directory for the write workloads. Before each read workload the reading
// mount is restarted, too. What servers keep in their own memory lasts until the end of the turn, so only its first
// workload finds them entirely cold. Each turn has private process, mount and network namespaces.
//
// The kv rows count the values of a cache that is full: it holds -mib, but at most -files values. Ark has a cache
// directory, and four goroutines with batches of its Go package. The others use their mounts like the file back end of
// a cache layer, with -threads threads: they write a temporary file, sync it and rename it, and a cleaner removes the
// oldest files. The cleaner knows their order without a scan, and no writer waits for it. The time of kv-put ends with
// the last write; what a system then still has to evict or to free is not in it.
//
// The Python workloads run the package in python/src, in a virtual environment in .cache/ark-compare.
//
// The servers that write profiles are processes of this program. They have the same packages as `gopherwood ark serve`,
// but were compiled without its default.pgo.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"gopherwood/e2e/internal/ensemble"
)

func main() {
	run := compare
	if len(os.Args) > 2 && os.Args[1] == "ark" && os.Args[2] == "serve" {
		run = func() error { return profiled(os.Args[3:]) }
	}
	if len(os.Args) == 2 && os.Args[1] == jobCommand {
		run = serveJob
	}
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "compare:", err)
		os.Exit(1)
	}
}

func compare() error {
	o, err := parse()
	if err != nil {
		return err
	}
	if slices.Contains(o.only, onlySeaweed) {
		cache, err := ensemble.Cache()
		if err == nil {
			o.weed, err = findWeed(cache) // while there is a network to install it from
		}
		if err != nil {
			return err
		}
	}
	if slices.ContainsFunc(o.only, isArk) && (o.profiles == "" || o.mount) {
		o.program, err = ensemble.Binary(ensemble.Gopherwood) // while its modules can be fetched
		if err == nil {
			o.program, err = executable(o.program)
		}
		if err == nil {
			err = os.Setenv("GOPHERWOOD_E2E_BINARY", o.program)
		}
		if err != nil {
			return err
		}
	}
	if o.mount {
		return compareMounts(o)
	}
	if err := alone(); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var t table
	var failed error
	for n := range o.rounds {
		err := o.round(ctx, &t, n)
		failed = errors.Join(failed, err)
		if err != nil && !errors.Is(err, errSlow) {
			break
		}
	}
	if len(t.rows) > 0 {
		fmt.Print(&t) // what there is, after a failure, too
		if o.weed.path != "" {
			fmt.Printf("\nSeaweedFS: %s (%s)\n", o.weed.version, o.weed.path)
		}
	}
	return failed
}
