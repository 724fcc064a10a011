// Command compare measures Gopherwood's file system, SeaweedFS and the disk under both, in turns, and prints a table.
//
//	make ark-compare                                          three rounds, of less than two minutes each
//	go run ./e2e/ark/compare -only disk,ark                   without SeaweedFS
//	go run ./e2e/ark/compare -only ark -profile profiles      writes a profile of every process for each load
//	go run ./e2e/ark/compare -mount                           through the FUSE mounts, with fio
//	go run ./e2e/ark/compare -mount -only ark -rows read1     one row of that; -profile includes the mount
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
// With -mount, both mounts have their default settings, and are restarted before each load that uses existing files, so
// their own caches are empty too. The disk is measured through the file system of -dir. Its sequential rows use O_DIRECT
// with eight requests in flight, while the mounts get plain reads and writes. The times of writes include a final fsync,
// except for small files, which are only closed. fio's CPU time counts as the client's. SeaweedFS's mount has no flag
// like fsync=true, so its writes may be less durable than Ark's.
//
// The servers that write profiles are processes of this program. They have the same packages as `gopherwood ark serve`,
// but were compiled without its default.pgo.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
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
	if _, err := exec.LookPath("fio"); err != nil && o.mount {
		return errors.New("-mount needs fio: install it, for example with `scripts/deps ark-compare`")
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
	if slices.Contains(o.only, onlyArk) && (o.profiles == "" || o.mount) {
		program, err := ensemble.Binary(ensemble.Gopherwood) // while its modules can be fetched
		if err == nil {
			err = os.Setenv("GOPHERWOOD_E2E_BINARY", program)
		}
		if err != nil {
			return err
		}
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
