package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gopherwood/e2e/internal/ensemble"
)

// settings are the flags.
type settings struct {
	rounds        int
	only          []string
	dir, profiles string
	weed          weed // not a flag; set if SeaweedFS is measured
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
	o, only := &settings{}, ""
	all := []string{onlyDisk, onlyArk, onlySeaweed}
	flag.IntVar(&o.rounds, "rounds", 3, "how often everything is measured")
	flag.StringVar(&only, "only", strings.Join(all, ","), "what is measured; without the disk there are no shares of it")
	flag.StringVar(&o.dir, "dir", cache, "directory on the disk to measure; 8 GiB have to be free")
	flag.StringVar(&o.profiles, "profile", "", "directory for profiles of the processors' time of Gopherwood's file system")
	flag.Parse()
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
