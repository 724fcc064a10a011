package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gopherwood/e2e/internal/ensemble"
)

// settings are the flags.
type settings struct {
	rounds        int
	only          []string
	dir, profiles string
	weed          weed // not a flag; set if SeaweedFS is measured

	// With -mount.

	mount           bool
	rows            []string
	mib, smallFiles int
	span            time.Duration // of the random loads
}

// What can be measured, as -only names it.
const (
	onlyDisk    = "disk"
	onlyArk     = "ark"
	onlySeaweed = "seaweed"
)

func parse() (*settings, error) {
	cache, err := ensemble.Cache()
	if err != nil {
		return nil, err
	}
	o, only, rows := &settings{}, "", ""
	all := []string{onlyDisk, onlyArk, onlySeaweed}
	flag.IntVar(&o.rounds, "rounds", 3, "how often everything is measured")
	flag.StringVar(&only, "only", strings.Join(all, ","), "what is measured; without the disk there are no shares of it")
	flag.StringVar(&o.dir, "dir", cache, "directory on the disk to measure; 8 GiB have to be free")
	flag.StringVar(&o.profiles, "profile", "", "directory for profiles of the processors' time of Gopherwood's file system")
	flag.BoolVar(&o.mount, "mount", false, "measure through the FUSE mounts, with fio")
	flag.StringVar(&rows, "rows", strings.Join(mountRows, ","), "with -mount: the loads to measure")
	flag.IntVar(&o.mib, "mib", mountMiB, "with -mount: MiB that each sequential load moves")
	flag.IntVar(&o.smallFiles, "files", mountFiles, "with -mount: number of small files")
	flag.DurationVar(&o.span, "span", mountSpan, "with -mount: duration of each random load")
	flag.Parse()
	o.rows = strings.Split(rows, ",")
	for _, name := range o.rows {
		if !slices.Contains(mountRows, name) {
			return nil, fmt.Errorf("-rows %s: give some of %s", rows, strings.Join(mountRows, ","))
		}
	}
	if !o.mount && !slices.Equal(o.rows, mountRows) {
		return nil, errors.New("-rows needs -mount")
	}
	if o.mib < files || o.smallFiles < 1 || o.span < time.Millisecond {
		return nil, fmt.Errorf("-mib must be at least %d, and -files and -span must be positive", files)
	}
	o.only = strings.Split(only, ",")
	for _, name := range o.only {
		if !slices.Contains(all, name) {
			return nil, fmt.Errorf("-only %s: give some of %s", only, strings.Join(all, ","))
		}
	}
	if o.rounds < 1 || flag.NArg() > 0 {
		return nil, errors.New("give at least one round, and nothing but flags")
	}
	for _, dir := range []*string{&o.dir, &o.profiles} {
		if *dir == "" {
			continue
		}
		if *dir, err = filepath.Abs(*dir); err == nil {
			err = os.MkdirAll(*dir, 0o755)
		}
		if err != nil {
			return nil, err
		}
	}
	return o, nil
}
