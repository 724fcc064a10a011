package e2e

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/test/poll"
)

const runbookPage = "../docs/operations/backup-restore.md"

// step names a block of the runbook by its heading, and by its position below that, from 1.
type step struct {
	heading string
	block   int
}

var (
	stepVariables      = step{"Backup and restore", 1}
	stepBackup         = step{"Take backups", 1}
	stepVerifyBackup   = step{"Take backups", 2}
	stepSetAside       = step{"Set the data aside", 1}
	stepRejoin         = step{"Replace a failed disk", 1}
	stepRejoinDoctor   = step{"Replace a failed disk", 2}
	stepCompare        = step{"Recover from quorum loss", 1}
	stepRecover        = step{"Recover from quorum loss", 2}
	stepStart          = step{"Recover from quorum loss", 3}
	stepDoctor         = step{"Recover from quorum loss", 4}
	stepShowCommand    = step{"Skip a command", 1}
	stepCheckSkip      = step{"Skip a command", 2}
	stepSkip           = step{"Skip a command", 3}
	stepCheckBackup    = step{"Restore from a backup", 1}
	stepRestore        = step{"Restore from a backup", 2}
	stepGoBack         = step{"Go back", 1}
	stepOpenLeftBehind = step{"Data that was left behind", 1}
	stepResume         = step{"Data that was left behind", 2}
	stepListSnapshots  = step{"Recover deleted znodes", 1}
	stepImportSubtree  = step{"Recover deleted znodes", 2}
	stepOpenSnapshot   = step{"Browse old data", 1}
	stepServeScratch   = step{"Browse old data", 2}
)

// runbook holds the code blocks of the page, and records which of them have been run.
type runbook struct {
	blocks map[step]string
	ran    map[step]bool
}

func readRunbook(t *testing.T) *runbook {
	t.Helper()
	page, err := os.ReadFile(runbookPage)
	noError(t, err)
	b := &runbook{blocks: map[step]string{}, ran: map[step]bool{}}
	var at step
	inBlock := false
	for line := range strings.Lines(string(page)) {
		switch line = strings.TrimSpace(line); {
		case strings.HasPrefix(line, "```"):
			if inBlock = !inBlock; inBlock {
				at.block++
			}
		case inBlock:
			b.blocks[at] += line + "\n"
		case strings.HasPrefix(line, "#"):
			at = step{heading: strings.TrimLeft(line, "# ")}
		}
	}
	return b
}

// take returns a block that is about to be run.
func (b *runbook) take(t *testing.T, at step) string {
	t.Helper()
	if b.blocks[at] == "" {
		t.Fatalf("%s has no block %d under %q", runbookPage, at.block, at.heading)
	}
	b.ran[at] = true
	return b.blocks[at]
}

// runbookShims come before each block. systemctl sends its arguments to the test and waits for the reply. A server in the
// foreground replaces the shell, so that it ends with the test.
const runbookShims = `
systemctl() { echo "$*" >&3; read -r reply <&4; }
gopherwood() { if [ "$1" = serve ]; then exec "$TEST_BINARY" "$@"; fi; "$TEST_BINARY" "$@"; }
DATA=${DATA:+$TEST_DATA} ADMIN=${ADMIN:+$TEST_ADMIN}
`

// incident is an ensemble of three under load, to which the runbook is applied.
type incident struct {
	*ensemble.Ensemble
	t    *testing.T
	book *runbook
	load *goLoad
	dir  string // the operator's working directory
}

func newIncident(t *testing.T, book *runbook, servers ensemble.Target) *incident {
	t.Helper()
	e := ensemble.Start(t, ensemble.Options{Target: servers, Servers: 3, Config: []string{goLoadConfig, "autopurge.snapRetainCount=3"}})
	return &incident{Ensemble: e, t: t, book: book, load: startGoLoad(t, e), dir: t.TempDir()}
}

// shell prepares a script as if it were typed on the machine of s.
func (in *incident) shell(s *ensemble.Server, script string) *exec.Cmd {
	env := append(os.Environ(), "TEST_BINARY="+program(in.t), "TEST_DATA="+s.DataDir(), "TEST_ADMIN="+adminAddrs(in.Servers...), "GOPHERWOOD_ADMIN="+adminAddrs(s))
	ctx, cancel := context.WithTimeout(in.t.Context(), stepLimit)
	in.t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, "sh", "-euc", in.book.take(in.t, stepVariables)+runbookShims+script)
	cmd.Dir, cmd.Env = in.dir, env
	ensemble.EndWithParent(cmd)
	return cmd
}

// try runs a block on s, and acts as its service manager meanwhile.
func (in *incident) try(at step, s *ensemble.Server) (string, error) {
	t := in.t
	t.Helper()
	cmd := in.shell(s, in.book.take(t, at))
	requests, shellRequests, err := os.Pipe()
	noError(t, err)
	defer requests.Close()
	shellReplies, replies, err := os.Pipe()
	noError(t, err)
	defer replies.Close()
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = &out, &out, []*os.File{shellRequests, shellReplies}
	noError(t, errors.Join(cmd.Start(), shellRequests.Close(), shellReplies.Close()))
	for lines := bufio.NewScanner(requests); lines.Scan(); fmt.Fprintln(replies) {
		switch lines.Text() {
		case "start gopherwood":
			noError(t, s.Start())
		case "stop gopherwood":
			noError(t, s.Terminate())
		default:
			t.Fatalf("unsupported: systemctl %s", lines.Text())
		}
	}
	if err := cmd.Wait(); err != nil {
		return out.String(), fmt.Errorf("on server %d: %s%w\n%s", s.ID, in.book.blocks[at], err, &out)
	}
	return out.String(), nil
}

// do runs a block on each server in turn, and returns the last output.
func (in *incident) do(at step, servers ...*ensemble.Server) (out string) {
	in.t.Helper()
	for _, s := range servers {
		var err error
		out, err = in.try(at, s)
		noError(in.t, err)
	}
	return out
}

var saysHealthy = regexp.MustCompile(`(?m)^healthy\b`)

// untilHealthy repeats a block that runs doctor, and then checks the voters independently.
func (in *incident) untilHealthy(at step) {
	in.t.Helper()
	poll.NoError(in.t, "doctor", func() error {
		out, err := in.try(at, in.Servers[0])
		if err == nil && !saysHealthy.MatchString(out) {
			return errors.New(out)
		}
		return err
	})
	awaitVoters(in.t, in.Servers)
}
