package ark

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/e2e/internal/manual"
)

// TestRunbook runs docs/ark/recovery.md as printed, on six servers with default settings.
func TestRunbook(t *testing.T) {
	need(t)
	t.Parallel()
	f := newFleet(t, 6, "--wait-for", "6")
	f.start()
	r := &runbook{fleet: f, shell: newShell(t, "GOPHERWOOD_ARK="+f.Connect()), files: make(map[string][]fileVersion)}
	loseMetadata := func(servers ...*ensemble.Server) {
		for _, s := range servers {
			s.Kill()
			f.must(os.RemoveAll(filepath.Join(dataDir(s), "master")))
		}
	}

	stop := r.writeFiles()
	r.awaitBackup(time.Now().Add(2 * backupSlack))
	r.follow("## Backups")
	time.Sleep(backupSlack) // for changes that no backup has
	loseMetadata(f.Servers[:3]...)
	stop()
	r.refusesToBootstrap()
	r.verify(r.follow("## All metadata servers are lost"), false)

	r.writeOnce("/before-one")
	loseMetadata(f.Servers[1])
	r.verify(r.follow("## One metadata server is lost"), true)

	r.writeOnce("/before-two")
	loseMetadata(f.Servers[1:3]...)
	r.until("the survivor names the command that recovers Ark", func() (bool, string) {
		return noQuorum.MatchString(f.Servers[0].LogTail()), f.Servers[0].LogTail()
	})
	f.Servers[0].Kill()
	recovered := time.Now().Truncate(time.Second)
	r.verify(r.follow("## Two metadata servers are lost"), true)

	r.awaitBackup(recovered)
	loseMetadata(f.Servers[:3]...)
	f.must(os.RemoveAll(dataDir(f.Servers[0])))
	r.verify(r.follow("## The disks of the metadata servers are lost too"), false)
}

// backupSlack bounds the time from the state in a backup to its time, which has whole seconds.
const backupSlack = 3 * time.Second

var (
	usable   = regexp.MustCompile(`all data has| 0 degraded, 0 unavailable`)
	noQuorum = regexp.MustCompile(`no quorum: .*gopherwood ark recover`)
)

// runbook is an operator, and the record of what the cluster has acknowledged.
type runbook struct {
	*fleet
	shell  *shell
	files  map[string][]fileVersion
	backup time.Time // of the last one before the disaster
}

type fileVersion struct {
	number       uint64
	acknowledged time.Time // zero if the outcome is unknown
}

func contentsOf(version uint64) []byte {
	data := make([]byte, 1+version*7919%(256<<10))
	fill(data, 1, version, 0)
	return data
}

func (r *runbook) writeOnce(name string) {
	r.must(r.dial().WriteFile(r.Context(), name, contentsOf(1)))
	r.files[name] = []fileVersion{{1, time.Now()}}
}

// writeFiles creates files, and replaces some of them, until stop is called.
func (r *runbook) writeFiles() (stop func()) {
	c, err := ark.Dial(r.Context(), r.config())
	r.must(err)
	ctx, cancel := context.WithCancel(r.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		for n := uint64(1); ctx.Err() == nil; n++ {
			name, v := fmt.Sprint("/file-", n), fileVersion{number: n}
			if n%4 == 0 {
				name = fmt.Sprint("/file-", n/4)
			}
			if c.WriteFile(ctx, name, contentsOf(n)) == nil {
				v.acknowledged = time.Now()
			}
			r.files[name] = append(r.files[name], v)
			time.Sleep(10 * lightPause)
		}
	})
	return func() {
		cancel()
		writer.Wait()
		writer.Go(func() { _ = c.Close() }) // no server answers
		r.Cleanup(writer.Wait)
	}
}

// awaitBackup waits until a storage-only server has a backup from some time on.
func (r *runbook) awaitBackup(from time.Time) {
	c := r.dial()
	r.awaitStatus(c, "there is a backup", func(s *ark.Status) bool {
		r.backup = s.Backup.Time
		return !s.Backup.Time.Before(from) && slices.Contains(s.Backup.Servers, 4)
	})
}

// refusesToBootstrap starts the metadata servers as a supervisor would.
func (r *runbook) refusesToBootstrap() {
	for _, s := range metadataServers(r.Ensemble) {
		r.must(s.Start())
	}
	for _, s := range metadataServers(r.Ensemble) {
		r.until("the server refuses to bootstrap", func() (bool, string) {
			return strings.Contains(s.LogTail(), "gopherwood ark recover"), s.LogTail()
		})
	}
	if out, code := r.shell.run("ls", "/", "--timeout", "2s"); code == 0 {
		r.Fatalf("an empty file system is served: %q", out)
	}
}

// follow runs the commands of a section where their comments say, and returns the output.
func (r *runbook) follow(heading string) (output string) {
	all, found := r.Servers, filepath.Join(r.shell.dir, "found")
	places := map[string][]*ensemble.Server{
		"on a": all[:1], "on b": all[1:2], "on b and c": all[1:3], "on a, b and c": all[:3], "on d": all[3:4],
	}
	for _, step := range manual.Steps(r, "ark/recovery.md", heading) {
		command, place, _ := strings.Cut(step.Command, "# ")
		servers := places[place]
		if !strings.HasPrefix(place, "on ") {
			servers = all[:1]
		} else if servers == nil {
			r.Fatalf("where is %q run?", step.Command)
		}
		for _, s := range servers {
			local := strings.NewReplacer(
				"d:/srv/ark", dataDir(all[3]), "/srv/ark", dataDir(s), "/tmp/found", found, "scp ", "cp ",
				"a:7402", all[0].AdminURL(), "b:7402", all[1].AdminURL(), "c:7402", all[2].AdminURL(),
			)
			output += r.run(s, local.Replace(strings.TrimSpace(command)), place)
		}
	}
	return output
}

func (r *runbook) run(s *ensemble.Server, command, comment string) (output string) {
	switch command {
	case "systemctl stop gopherwood-ark":
		if s.Running() {
			r.must(s.Terminate())
		}
		return ""
	case "systemctl start gopherwood-ark":
		r.must(s.Start())
		return ""
	}
	if dir, is := strings.CutPrefix(command, "gopherwood cluster set-aside "); is {
		if _, err := os.Stat(dir); err != nil {
			return "" // as the page says
		}
	}
	try := func() (bool, string) {
		c := exec.CommandContext(r.Context(), "sh", "-c", `gopherwood() { "$BINARY" "$@"; }; `+command)
		c.Env = append(append(os.Environ(), r.shell.env...), "BINARY="+r.shell.path)
		out, err := c.CombinedOutput()
		output = string(out)
		waits := comment == "repeat until no chain is degraded or unavailable" && !usable.MatchString(output)
		return err == nil && !waits, fmt.Sprintf("%s on server %d: %v\n%s", command, s.ID, err, out)
	}
	if strings.HasPrefix(comment, "repeat until") {
		r.until(command+" succeeds", try)
	} else if ok, how := try(); !ok {
		r.Fatal(how)
	}
	return output
}

// verify requires each file to be as it was at the backup or later, or with all, as it was last. It then records what
// the cluster has.
func (r *runbook) verify(output string, all bool) {
	r.Helper()
	c, back, lost := r.dial(), make(map[string][]fileVersion), 0
	for name, versions := range r.files {
		data, err := c.ReadFile(r.Context(), name)
		right, required := -1, -1
		for i, v := range versions {
			if !v.acknowledged.IsZero() && (all || v.acknowledged.Before(r.backup.Add(-backupSlack))) {
				required = i
			}
			if err == nil && bytes.Equal(data, contentsOf(v.number)) {
				right = i
			}
		}
		if right < required || (right < 0 && !errors.Is(err, fs.ErrNotExist)) {
			r.Fatalf("%s has version %d of %+v, with a backup of %v: %v\n%s", name, right, versions, r.backup, err,
				output)
		}
		if right < len(versions)-1 {
			lost++
		}
		if right >= 0 {
			back[name] = []fileVersion{{versions[right].number, cmp.Or(versions[right].acknowledged, time.Now())}}
		}
	}
	r.files = back
	if lost > 0 && !strings.Contains(output, "Lost: all changes of the metadata after") {
		r.Errorf("%d files have lost changes, and the operator is told:\n%s", lost, output)
	}
	r.Logf("FIGURE %d files are back; %d have lost changes from after the backup", len(back), lost)
}
