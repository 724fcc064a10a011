package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// eachFlag visits the flags of all commands.
func eachFlag(visit func(command string, flags *pflag.FlagSet, f *pflag.Flag)) {
	walk(newRootCmd(), func(cmd *cobra.Command) {
		cmd.Flags().VisitAll(func(f *pflag.Flag) { visit(cmd.CommandPath(), cmd.Flags(), f) })
	})
}

// TestGrammar gives every flag all spellings of its kind of value. A flag may find one out of range, but has to
// understand it.
func TestGrammar(t *testing.T) {
	times := []string{"7d", "2 hours ago", "yesterday 14:30", "2026-01-02", "2026-01-02 14:30 UTC", "2026-01-02T14:30:00Z"}
	kinds := map[string]struct{ good, bad []string }{
		"duration": {[]string{"1500ms", "1h30m", "7d", "1d12h", "2w"}, []string{"", "6M", "soon"}},
		"size":     {[]string{"8KiB", "64MiB", "2G", "2Gi", "2GB", "2gib", "1.5 GiB", "1PiB"}, []string{"", "2Gx", "GiB"}},
		"time":     {times, []string{"", "6M", "0x1f", "31"}},
		"point":    {append([]string{"0x1f", "31"}, times...), []string{"", "6M", "soon"}},
	}
	seen := make(map[string]int)
	eachFlag(func(command string, _ *pflag.FlagSet, f *pflag.Flag) {
		kind := kinds[f.Value.Type()]
		seen[f.Value.Type()]++
		for _, text := range kind.good {
			if err := f.Value.Set(text); err != nil && !strings.Contains(err.Error(), "out of range") {
				t.Errorf("%s --%s %q: %v", command, f.Name, text, err)
			}
		}
		for _, text := range kind.bad {
			if f.Value.Set(text) == nil {
				t.Errorf("%s --%s accepts %q", command, f.Name, text)
			}
		}
	})
	for kind := range kinds {
		if seen[kind] == 0 {
			t.Errorf("no flag is a %s", kind)
		}
	}
}

// TestNoFlagAvoidsTheGrammar finds the flags that are declared as numbers or text although they take more than that.
func TestNoFlagAvoidsTheGrammar(t *testing.T) {
	quantity := regexp.MustCompile(`(bytes|size|memory|cache|rate|timeout|ttl|since|before|every|^at)$`)
	eachFlag(func(command string, _ *pflag.FlagSet, f *pflag.Flag) {
		if f.Name == "history-bytes" { // like --history, it is parsed together with its key in zoo.cfg, and tested there
			return
		}
		if name := command + " --" + f.Name; name == "gopherwood cluster rebalance --rate" ||
			name == "gopherwood quota set --request-rate" { // they count connections and requests, which have no unit
			return
		}
		if kind := f.Value.Type(); quantity.MatchString(f.Name) &&
			!slices.Contains([]string{"bool", "duration", "size", "time", "point"}, kind) {
			t.Errorf("%s --%s is a %s; declare it with cliutil's grammar.go", command, f.Name, kind)
		}
	})
}

func TestServerFlagHasBothNames(t *testing.T) {
	eachFlag(func(command string, flags *pflag.FlagSet, f *pflag.Flag) {
		if (f.Name == "server" || f.Name == "servers") && strings.HasPrefix(f.Value.Type(), "string") &&
			(flags.Lookup("server") != f || flags.Lookup("servers") != f) {
			t.Errorf("%s takes only --%s", command, f.Name)
		}
	})
}

// TestDestructiveCommandsHaveDryRun makes whoever adds a command decide whether it deletes data or takes access away.
func TestDestructiveCommandsHaveDryRun(t *testing.T) {
	others := strings.Split("acl get,acl-digest,bench,bench floor,bench minimal,create,dev,diff,du,"+
		"elect,ephemerals,get,history,history status,lock,ls,quota list,quota set,register,sasl-user,services,set,"+
		"stat,status,sync,top,version,watch,whoami,zkcli,help,migrate check,migrate export,migrate status,"+
		"cluster add,cluster archive,cluster backup,cluster check-restart,cluster doctor,cluster log dump,"+
		"cluster members,cluster move-log,cluster promote,cluster transfer,"+
		"cluster log-level,cluster sessions,subtree export,"+
		"ark agent,ark cat,ark certs,ark clients,ark cp,ark dev,ark ls,ark maintenance,ark mkdir,ark mount,ark mv,"+
		"ark quota,ark rebalance,ark stat,ark status,ark trash list,ark trash restore,ark trash off,"+
		"ark trash on,ark bench,ark snapshot create,ark snapshot clone,ark snapshot diff,ark snapshot list,"+
		"ark cache", ",") // it refuses a directory with files without --force
	walk(newRootCmd(), func(cmd *cobra.Command) {
		name := strings.TrimPrefix(cmd.CommandPath(), "gopherwood ")
		if cmd.HasSubCommands() || strings.HasPrefix(name, "completion") {
			return
		}
		if has := cmd.Flags().Lookup("dry-run") != nil; has == slices.Contains(others, name) {
			t.Errorf("%s must either have --dry-run or be listed in this test", name)
		}
	})
}
