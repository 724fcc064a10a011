package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// condaPackage is what is installed from conda-forge if PATH has no weed.
const condaPackage = "seaweedfs=4.18"

var errNoWeed = errors.New("there is no SeaweedFS here: put its program weed on PATH, " +
	"or micromamba, mamba or conda to install it from conda-forge, or leave it out with -only disk,ark")

// weed is SeaweedFS's program.
type weed struct{ path, version string }

// findWeed returns the weed on PATH, or else the one in the cache directory, which it installs if necessary.
func findWeed(cache string) (weed, error) {
	path, err := exec.LookPath("weed")
	if err != nil {
		prefix := filepath.Join(cache, "seaweedfs")
		path = filepath.Join(prefix, "bin", "weed")
		if _, err := os.Stat(path); err != nil {
			if err := installWeed(prefix); err != nil {
				return weed{}, err
			}
		}
	}
	out, err := exec.Command(path, "version").Output()
	if err != nil {
		return weed{}, fmt.Errorf("%s version: %w", path, err)
	}
	version, _, _ := strings.Cut(string(out), "\n")
	return weed{path, strings.Join(strings.Fields(version), " ")}, nil
}

// installWeed creates a conda environment with SeaweedFS at prefix.
func installWeed(prefix string) error {
	for _, name := range []string{"micromamba", "mamba", "conda"} {
		conda, err := exec.LookPath(name)
		if err != nil {
			continue
		}
		if err := os.RemoveAll(prefix); err != nil { // left by an installation that was interrupted
			return err
		}
		fmt.Fprintf(os.Stderr, "installing %s from conda-forge into %s with %s\n", condaPackage, prefix, name)
		cmd := exec.Command(conda, "create", "--yes", "--quiet", "--prefix", prefix,
			"--override-channels", "--channel", "conda-forge", condaPackage)
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%s could not install SeaweedFS; put its program weed on PATH: %w\n%s", name, err, out)
		}
		return nil
	}
	return errNoWeed
}
