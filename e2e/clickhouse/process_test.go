package clickhouse

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"gopherwood/e2e/internal/ensemble"
)

// process is an embedded ClickHouse with an empty database d.
type process struct {
	*testing.T
	in  io.Writer
	out *json.Decoder
}

// startClickHouse starts one that knows these servers. settings are further elements of its <zookeeper> section.
func startClickHouse(t *testing.T, servers []*ensemble.Server, settings string) *process {
	t.Helper()
	for _, s := range servers {
		settings += fmt.Sprintf("<node><host>%s</host><port>%d</port></node>", s.Host, s.ClientPort)
	}
	dir := t.TempDir()
	config := filepath.Join(dir, "config.xml")
	text := "<clickhouse><zookeeper>" + settings + "</zookeeper><keeper_map_path_prefix>/maps</keeper_map_path_prefix>" +
		"<send_crash_reports><enabled>false</enabled></send_crash_reports></clickhouse>"
	cache, err := ensemble.Cache()
	if err = errors.Join(err, os.WriteFile(config, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(filepath.Join(cache, "clickhouse", "bin", "python"), "sql.py", filepath.Join(dir, "data"), config)
	var stderr strings.Builder
	cmd.Stderr, cmd.Env = &stderr, append(os.Environ(), "AWS_EC2_METADATA_DISABLED=true")
	ensemble.EndWithParent(cmd)
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		in.Close()
		if err := cmd.Wait(); err != nil || t.Failed() {
			t.Errorf("ClickHouse ended with %v:\n%s", err, stderr.String())
		}
	})
	p := &process{t, in, json.NewDecoder(out)}
	p.run("create database d engine=Atomic")
	return p
}

func (p *process) try(statement string) (string, error) {
	p.Helper()
	var answer struct{ Rows, Error string }
	if _, err := fmt.Fprintln(p.in, statement); err != nil {
		p.Fatal(err)
	}
	if err := p.out.Decode(&answer); err != nil {
		p.Fatalf("%s: no answer: %v", statement, err)
	}
	if answer.Error != "" {
		return "", errors.New(answer.Error)
	}
	return answer.Rows, nil
}

func (p *process) run(statement string) string {
	p.Helper()
	rows, err := p.try(statement)
	if err != nil {
		p.Fatalf("%s: %v", statement, err)
	}
	return rows
}

func (p *process) expect(statement, want string) {
	p.Helper()
	if got := p.run(statement); got != want {
		p.Errorf("%s: got %q, want %q", statement, got, want)
	}
}

// event is one of ClickHouse's own counters.
func (p *process) event(name string) int {
	p.Helper()
	n, err := strconv.Atoi(p.run("select sum(value) from system.events where event = '" + name + "'"))
	if err != nil {
		p.Fatal(err)
	}
	return n
}

// requests is expect that returns how many requests the statement took.
func (p *process) requests(statement, want string) int {
	p.Helper()
	before := p.event("ZooKeeperTransactions")
	p.expect(statement, want)
	return p.event("ZooKeeperTransactions") - before
}
