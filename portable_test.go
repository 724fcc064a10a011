package gopherwood

import (
	"os"
	"testing"

	gopackages "golang.org/x/tools/go/packages"
)

// TestClientsArePortable type-checks the client packages for Windows and macOS. Compiling them would build the standard
// library twice more.
func TestClientsArePortable(t *testing.T) {
	for system, arch := range map[string]string{"windows": "amd64", "darwin": "arm64"} {
		loaded, err := gopackages.Load(&gopackages.Config{
			Mode: gopackages.LoadAllSyntax,
			Env:  append(os.Environ(), "CGO_ENABLED=0", "GOOS="+system, "GOARCH="+arch),
		}, "./zk", "./client/...", "./history/...", "./ark")
		if err != nil {
			t.Fatal(err)
		}
		for p := range gopackages.Postorder(loaded) {
			for _, err := range p.Errors {
				t.Errorf("%s: %v", system, err)
			}
		}
	}
}
