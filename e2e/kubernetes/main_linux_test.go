package kubernetes

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/e2e/internal/lab"
)

// repository is where the page pushes the image.
const repository = "registry.example.org/gopherwood"

// These are set by TestMain, and only if the tests are to run.
var (
	kube    *lab.Lab
	root    string
	version string
)

// TestMain starts the cluster if GOPHERWOOD_KUBERNETES names an image archive.
func TestMain(m *testing.M) {
	if archive := os.Getenv("GOPHERWOOD_KUBERNETES"); archive != "" {
		if err := runInLab(m, archive); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	m.Run()
}

func runInLab(m *testing.M, archive string) (err error) {
	if root, err = ensemble.Root(); err != nil {
		return err
	}
	text, err := os.ReadFile(root + "/VERSION")
	if err != nil {
		return err
	}
	version = strings.TrimSpace(string(text))
	if kube, err = lab.Up("kube"); err != nil {
		return err
	}
	defer kube.Down()
	if _, err := kube.Do(nil, "load", archive, repository+":"+version, repository+":next"); err != nil {
		return err
	}
	m.Run()
	return nil
}
