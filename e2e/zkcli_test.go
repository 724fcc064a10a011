package e2e

import (
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gopherwood/e2e/internal/ensemble"
)

// TestZKCliDifferential runs the scripts of testdata/zkcli.txt through ZooKeeper's shell and through ours, and compares exit codes
// and both outputs.
func TestZKCliDifferential(t *testing.T) {
	need(t)
	e := ensemble.Start(t, ensemble.Options{Servers: 3, Config: []string{
		"reconfigEnabled=true", "DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=", "znode.container.checkIntervalMs=600000"}})
	text, err := os.ReadFile("testdata/zkcli.txt")
	if err != nil {
		t.Fatal(err)
	}
	var scripts []string
	for line := range strings.Lines(string(text)) {
		if line[0] != '#' {
			scripts = append(scripts, strings.NewReplacer(" | ", "\n", "MEMBER", "server.3="+e.Servers[2].Line("participant")).Replace(line))
		}
	}
	server := e.Servers[0].Addr()
	for i, want := range realShell(t, server, scripts) {
		if got := ourShell(t, server, scripts[i]); got != want {
			t.Errorf("%s\nZooKeeper's shell:\n%s\nours:\n%s", scripts[i], want, got)
		}
	}
}

func realShell(t *testing.T, server string, scripts []string) (all []string) {
	classPath, err := ensemble.ClassPath()
	if err != nil {
		t.Fatal(err)
	}
	args := []string{"-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Duser.timezone=UTC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-cp", classPath, "gopherwood.ShellScripts", server}
	cmd := exec.CommandContext(suiteContext(t), "java", append(args, scripts...)...)
	report, err := cmd.Output()
	for line := range strings.Lines(string(report)) {
		fields := strings.Fields(line)
		out, _ := base64.StdEncoding.DecodeString(fields[1][1:])
		errs, _ := base64.StdEncoding.DecodeString(fields[2][1:])
		all = append(all, normalized(fields[0], string(out), string(errs)))
	}
	if err != nil || len(all) != len(scripts) {
		t.Fatalf("%v after %d of %d scripts", err, len(all), len(scripts))
	}
	return all
}

func ourShell(t *testing.T, server, script string) string {
	cmd := exec.CommandContext(suiteContext(t), program(t), "zkcli", "-server", server)
	var out, errs strings.Builder
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.Env = strings.NewReader(script), &out, &errs, append(os.Environ(), "TZ=UTC")
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return normalized(fmt.Sprint(cmd.ProcessState.ExitCode()), out.String(), errs.String())
}

var (
	// shellEvent is an event, which Java prints on a thread of its own, in two parts that other lines may come between.
	shellEvent = regexp.MustCompile(`\nWATCHER::\n|\nWatchedEvent .*\n`)
	// varying is what differs between two runs of one shell.
	varying = regexp.MustCompile(`(?m)0x[1-9a-f][0-9a-f]*$|zxid: \d+|\w{3} \w{3} \d\d \d\d:\d\d:\d\d UTC \d{4}$|version=[0-9a-f]+`)
	// connectString is what config -c prints, in an order that Java leaves open.
	connectString = regexp.MustCompile(`(?m)^[0-9a-f]+ \S+:\d+(,\S+:\d+)+$`)
)

// normalized leaves out what depends on the time, on the zxids and on threads.
func normalized(code, out, errs string) string {
	out = connectString.ReplaceAllStringFunc(varying.ReplaceAllString(out, "*"), func(line string) string {
		_, addrs, _ := strings.Cut(line, " ")
		return "* " + strings.Join(slices.Sorted(strings.SplitSeq(addrs, ",")), ",")
	})
	events := slices.DeleteFunc(shellEvent.FindAllString(out, -1), func(e string) bool {
		return strings.Contains(e, "WATCHER") || strings.Contains(e, "state:Closed") // that one races with the end of the process
	})
	slices.Sort(events)
	return fmt.Sprintf("exit code %s\n%s-- errors:\n%s-- events: %q\n", code, shellEvent.ReplaceAllString(out, ""), errs, events)
}
