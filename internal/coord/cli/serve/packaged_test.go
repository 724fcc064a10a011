package serve

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gopherwood/internal/coord/cli/clitest"
)

// The packages' configuration files are valid with their examples enabled.
func TestPackagedExamples(t *testing.T) {
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join("../../../../packaging/files", name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	config := regexp.MustCompile(`(?m)^(#|dataDir=.*)(\S*)$`).ReplaceAllString(read("gopherwood.cfg"), "$2")
	examples := regexp.MustCompile(`(?m)^#GOPHERWOOD_ARGS="(.*)"$`).FindAllStringSubmatch(read("gopherwood.default"), -1)
	if len(examples) == 0 {
		t.Fatal("gopherwood.default has no example")
	}
	for _, example := range examples {
		s, err := resolved(t, append(strings.Fields(example[1]), "--config", clitest.ZooCfg(t, config, "1"))...)
		if err != nil || len(s.Server.Members) != 3 {
			t.Errorf("%s: %d members, %v", example[0], len(s.Server.Members), err)
		}
	}
}
