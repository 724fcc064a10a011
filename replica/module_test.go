package replica_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gopherwood/internal/platform/test/testenv"
)

// shell runs a script in a folder, without a network, and returns what it prints. The go command has the module cache
// as it is.
func shell(t *testing.T, dir, script string, env ...string) string {
	t.Helper()
	testenv.NeedProgram(t, "bash")
	sh := exec.Command("bash", "-ec", script)
	sh.Dir = dir
	sh.Env = append(os.Environ(), "GOPROXY=off", "GOSUMDB=off", "GOWORK=off", "GOFLAGS="+os.Getenv("GOFLAGS")+" -modcacherw")
	sh.Env = append(sh.Env, env...)
	out, err := sh.Output()
	if err != nil {
		var exit *exec.ExitError
		if errors.As(err, &exit) {
			out = append(out, exit.Stderr...)
		}
		t.Fatalf("%v: %s", err, out)
	}
	return string(out)
}

// Nothing that one has to name is internal.
func TestAnotherModuleCanUseAllOfIt(t *testing.T) {
	testenv.Long(t)
	root, err := filepath.Abs("..")
	if err != nil {
		t.Fatal(err)
	}
	out := shell(t, t.TempDir(), `
		cp "$ROOT/replica/testdata/othermodule.go.txt" main.go
		go mod init example.org/other
		go mod edit -replace gopherwood="$ROOT"
		go get .
		go run .`, "ROOT="+root)
	if out != "all of it\n" {
		t.Errorf("it says %q", out)
	}
}

// A program that embeds the package links these modules and no others. Above all it doesn't link the readers for Java's
// key stores, which only the gopherwood program needs.
func TestLinksLittle(t *testing.T) {
	const want = `github.com/klauspost/compress
go.etcd.io/raft/v3
golang.org/x/sys
golang.org/x/text
google.golang.org/protobuf
gopherwood
`
	if got := shell(t, ".", `go list -deps -f '{{with .Module}}{{.Path}}{{end}}' . ./admin | sort -u`); got != want {
		t.Errorf("the package links\n%s, want\n%s", got, want)
	}
}

// lesson is what a page has its reader do. In its blocks "$ " begins a command and other lines are what the commands
// print; a block of Go is main.go. A second `go mod edit` may stand in for the first, edit.
type lesson struct {
	script, output string
	edit, instead  string
}

func readLesson(page string) lesson {
	var l lesson
	for i, block := range strings.Split(page, "```") {
		kind, text, _ := strings.Cut(block, "\n")
		switch {
		case i%2 == 0: // prose
		case kind == "go":
			l.script += "cat >main.go <<'END OF FILE'\n" + text + "END OF FILE\n"
		default:
			for line := range strings.Lines(text) {
				command, ok := strings.CutPrefix(line, "$ ")
				edits := strings.HasPrefix(command, "go mod edit ")
				switch {
				case !ok:
					l.output += line
				case edits && l.edit != "":
					l.instead = command
				case edits:
					l.edit = command
					fallthrough
				default:
					l.script += command
				}
			}
		}
	}
	return l
}

// The example in replica/README.md works as written, from a clone and from a git server.
func TestPagesWorkAsWritten(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	if err := exec.Command("git", "ls-files", "--error-unmatch", "doc.go").Run(); err != nil {
		testenv.Missing(t, "git and a clone of the repository: ", err)
	}
	checkout := filepath.Join(t.TempDir(), "gopherwood")
	shell(t, "..", `
		mkdir "$CHECKOUT"
		git ls-files -z --cached --others --exclude-standard | tar -c --null --files-from=- | tar -x -C "$CHECKOUT"
		cd "$CHECKOUT"
		git init -q -b main
		git add .
		git -c user.name=test -c user.email=test@example.org commit -q --no-gpg-sign --no-verify -m test`, "CHECKOUT="+checkout)
	page, err := os.ReadFile(filepath.Join(checkout, "replica", "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	l := readLesson(string(page))
	l.script = "rm -rf ../counter\n" + l.script
	if out := shell(t, checkout, l.script); out != l.output || out == "" {
		t.Errorf("it prints %q, the page says %q", out, l.output)
	}
	fromGitServer(t, checkout, l)
}

// fromGitServer does what the page says up to the program, with the checkout for the git server that it names.
func fromGitServer(t *testing.T, checkout string, l lesson) {
	url := regexp.MustCompile(`=(([^/=]+)/\S+)\.git@main\n`).FindStringSubmatch(l.instead)
	if url == nil {
		t.Fatalf("no branch of a git server in %q", l.instead)
	}
	script, _, _ := strings.Cut(strings.Replace(l.script, l.edit, l.instead, 1), "cat >main.go")
	shell(t, checkout, `export GOPROXY="file://$(go env GOMODCACHE)/cache/download" GOMODCACHE="$CACHE"`+"\n"+script, "CACHE="+t.TempDir(), "GOPRIVATE="+url[2],
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url."+checkout+".insteadOf", "GIT_CONFIG_VALUE_0=https://"+url[1], "GIT_ALLOW_PROTOCOL=https:file")
}
