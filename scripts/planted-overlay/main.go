// Command planted-overlay writes the source files with the bugs of internal/sim/planted into .cache, and prints the
// argument for the go command's -overlay flag. Run it in the module's root.
package main

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"gopherwood/internal/sim/planted"
)

func main() {
	name, err := writeOverlay()
	if err != nil {
		fmt.Fprintln(os.Stderr, "planted-overlay:", err)
		os.Exit(1)
	}
	fmt.Println(name)
}

func writeOverlay() (string, error) {
	files, err := planted.Overlay(os.DirFS("."))
	if err != nil {
		return "", err
	}
	replace := make(map[string]string)
	for name, source := range files {
		original, err := filepath.Abs(name)
		if err != nil {
			return "", err
		}
		if replace[original], err = store(filepath.Base(name), source); err != nil {
			return "", err
		}
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	return store("overlay.json", overlay)
}

// store names a file by its contents and publishes it whole, because other builds may be reading it.
func store(base string, contents []byte) (string, error) {
	sum := sha256.Sum256(contents)
	name, err := filepath.Abs(filepath.Join(".cache", "planted", fmt.Sprintf("%x-%s", sum[:8], base)))
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(filepath.Dir(name), 0o777); err != nil {
		return "", err
	}
	partial := fmt.Sprintf("%s.%d", name, os.Getpid())
	if err := os.WriteFile(partial, contents, 0o666); err != nil {
		return "", err
	}
	return name, os.Rename(partial, name)
}
