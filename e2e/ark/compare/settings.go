package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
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
	program       string // not a flag; set if Ark's binary is needed
	weed          weed   // not a flag; set if SeaweedFS is measured

	// With -mount.

	mount    bool
	rows     []workload
	sizes    sizes
	baseline string
	timeout  time.Duration
}

// What can be measured, as -only names it.
const (
	onlyDisk    = "disk"
	onlyArk     = "ark"
	onlySeaweed = "seaweed"
	onlyMoose   = "moosefs"
	onlyGluster = "glusterfs"
	arkBaseline = "baseline" // selected by -baseline
)

func parse() (*settings, error) {
	cache, err := ensemble.Cache()
	if err != nil {
		return nil, err
	}
	o, only, rows := &settings{}, "", ""
	flag.IntVar(&o.rounds, "rounds", 3, "how often everything is measured")
	flag.StringVar(&only, "only", "",
		"what is measured: disk, ark, seaweed; with -mount also moosefs, glusterfs (default all)")
	flag.StringVar(&o.dir, "dir", cache, "directory on the disk to measure; 8 GiB have to be free, 32 GiB for all of -mount")
	flag.StringVar(&o.profiles, "profile", "", "directory for CPU profiles of Ark; its servers are then built from this tree")
	flag.BoolVar(&o.mount, "mount", false, "measure through the FUSE mounts")
	flag.StringVar(&rows, "rows", "all", "with -mount: the workloads to measure, or groups of them\n"+rowsHelp())
	flag.IntVar(&o.sizes.MiB, "mib", mountMiB,
		"with -mount: MiB that each sequential workload moves, and that a cache holds")
	flag.IntVar(&o.sizes.Files, "files", mountFiles,
		"with -mount: number of small files, and the most that a cache holds")
	flag.IntVar(&o.sizes.Entries, "entries", mountEntries, "with -mount: number of files for ls -l")
	flag.IntVar(&o.sizes.Samples, "samples", mountSamples, "with -mount: number of files in an epoch")
	flag.IntVar(&o.sizes.Threads, "threads", cacheThreads,
		"with -mount: threads of the kv rows, for systems other than Ark")
	flag.DurationVar(&o.sizes.Span, "span", mountSpan,
		"with -mount: duration of each random or kv-put workload, and limit of each with small files")
	flag.StringVar(&o.baseline, "baseline", "", "with -mount: a second Ark binary to measure")
	flag.DurationVar(&o.timeout, "timeout", mountTimeout, "with -mount: limit for writing a system's data sets, and for each turn")
	flag.Parse()
	if o.rows, err = selectWorkloads(o.sizes, strings.Split(rows, ",")); err != nil {
		return nil, err
	}
	if !o.mount && (rows != "all" || o.baseline != "") {
		return nil, errors.New("-rows and -baseline need -mount")
	}
	z := o.sizes
	if z.MiB < files || min(z.Files, z.Entries, z.Samples, z.Threads) < 1 || min(z.Span, o.timeout) < time.Millisecond {
		return nil, fmt.Errorf("-mib must be at least %d; "+
			"-files, -entries, -samples, -threads, -span and -timeout must be positive", files)
	}
	if o.only, err = selectSystems(only, o.mount); err != nil {
		return nil, err
	}
	if o.baseline != "" {
		if o.baseline, err = executable(o.baseline); err != nil {
			return nil, fmt.Errorf("-baseline: %w", err)
		}
		o.only = append(o.only, arkBaseline)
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

func selectSystems(only string, mount bool) ([]string, error) {
	all := []string{onlyDisk, onlyArk, onlySeaweed}
	if mount {
		all = append(all, onlyMoose, onlyGluster)
	}
	if only == "" {
		return all, nil
	}
	names := strings.Split(only, ",")
	for _, name := range names {
		if !mount && (name == onlyMoose || name == onlyGluster) {
			return nil, fmt.Errorf("-only %s needs -mount", name)
		}
		if !slices.Contains(all, name) {
			return nil, fmt.Errorf("-only %s: give some of %s", only, strings.Join(all, ","))
		}
	}
	return names, nil
}

// executable returns a program's absolute path: servers run in other directories.
func executable(name string) (string, error) {
	if exists(name) {
		name = filepath.Clean(name)
		if !filepath.IsAbs(name) {
			name = "./" + name
		}
	}
	path, err := exec.LookPath(name)
	if err != nil {
		return "", err
	}
	return filepath.Abs(path)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
