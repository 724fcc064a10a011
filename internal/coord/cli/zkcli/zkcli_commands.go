package zkcli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"gopherwood/internal/platform/cliutil"
)

// zkCommand is a command of ZooKeeper's shell.
type zkCommand struct {
	usage   string // what is behind its name
	options string // single words; one that ends in ":" takes a value
	least   int    // arguments
	needs   need
	do      func(z *zkCli, ctx context.Context, a zkArgs) error
}

// need is what a command can't do without.
type need int

const (
	nothing need = iota
	aSession
	aPath // and a session; it is the first argument
)

// zkCommands are the commands by their names.
var zkCommands map[string]zkCommand

// extras are the commands that ZooKeeper 3.9's shell does not have, and so does not list: of 3.4, of 3.10, and help.
var extras = []string{"rmr", "exit", "help"}

func init() { // help is one of them, and lists them
	zkCommands = map[string]zkCommand{
		"addWatch": {"[-m mode] path # optional mode is one of [PERSISTENT, PERSISTENT_RECURSIVE] - default is PERSISTENT_RECURSIVE", "m:", 1, aPath, (*zkCli).addWatch},
		"addauth":  {"scheme auth", "", 1, aSession, (*zkCli).addAuth},
		"close":    {"", "", 0, aSession, func(z *zkCli, _ context.Context, _ zkArgs) error { z.close(); return nil }},
		"config":   {"[-c] [-w] [-s]", "s w c", 0, aSession, (*zkCli).config},
		"connect":  {"host:port", "", 0, nothing, (*zkCli).reconnect},
		"create":   {"[-s] [-e] [-c] [-t ttl] path [data] [acl]", "s e c t:", 1, aPath, (*zkCli).create},
		"delete":   {"[-v version] path", "v:", 1, aPath, (*zkCli).delete},
		"reconfig": {"[-s] [-v version] [[-file path] | [-members serverID=host:port1:port2;port3[,...]*]] | [-add serverId=host:port1:port2;port3[,...]]* [-remove serverId[,...]*]",
			"s v: file: members: add: remove:", 0, aSession, (*zkCli).reconfig},

		"deleteall":            {"path [-b batch size]", "b:", 1, aPath, (*zkCli).deleteAll},
		"delquota":             {"[-n|-b|-N|-B] path", "n b N B", 1, aPath, (*zkCli).delQuota},
		"exit":                 {"", "", 0, nothing, zkQuit},
		"get":                  {"[-s] [-w] [-b] [-x] path", "s w b x", 1, aPath, (*zkCli).get},
		"getAcl":               {"[-s] path", "s", 1, aPath, (*zkCli).getACL},
		"getAllChildrenNumber": {"path", "", 1, aPath, (*zkCli).childrenNumber},
		"getEphemerals":        {"path", "", 0, aPath, (*zkCli).ephemerals},
		"help":                 {"", "", 0, nothing, func(z *zkCli, _ context.Context, _ zkArgs) error { listCommands(z.out); return nil }},
		"history":              {"", "", 0, nothing, (*zkCli).printHistory},
		"listquota":            {"path", "", 1, aPath, (*zkCli).listQuota},
		"ls":                   {"[-s] [-w] [-R] path", "s w R", 1, aPath, (*zkCli).ls},
		"printwatches":         {"on|off", "", 0, nothing, (*zkCli).printWatches},
		"quit":                 {"", "", 0, nothing, zkQuit},
		"redo":                 {"cmdno", "", 0, nothing, (*zkCli).redo},
		"removewatches":        {"path [-c|-d|-a] [-l]", "c d a p r l", 1, aPath, (*zkCli).removeWatches},
		"set":                  {"path data [-s] [-v version] [-b]", "s v: b", 2, aPath, (*zkCli).set},
		"setAcl":               {"[-s] [-v version] [-R] path acl", "s v: R", 2, aPath, (*zkCli).setACL},
		"setquota":             {"-n|-b|-N|-B val path", "n: b: N: B:", 1, aPath, (*zkCli).setQuota},
		"stat":                 {"[-w] path", "w", 1, aPath, (*zkCli).stat},
		"sync":                 {"path", "", 1, aPath, (*zkCli).sync},
		"version":              {"", "", 0, nothing, (*zkCli).version},
		"whoami":               {"", "", 0, aSession, (*zkCli).whoAmI},
	}
	zkCommands["rmr"] = zkCommands["deleteall"]
}

// optionHelp is what follows the usage of the commands that explain their options.
var optionHelp = map[string]string{
	"get": "\n -b   Output data in base64 format\n -s   Print znode stats additionally\n -w   Watch for changes on the znode\n -x   Output data in hexdump format\n",
	"set": "\n -b         Supply data in base64 format\n -s         Print znode stats additionally\n -v <arg>   Set with an expected version\n",
}

func usageOf(name string) error {
	return failf("%s %s%s", name, zkCommands[name].usage, optionHelp[name])
}

func zkQuit(*zkCli, context.Context, zkArgs) error { return errQuit }

func (z *zkCli) reconnect(ctx context.Context, a zkArgs) error {
	z.auth = nil // a new session has proved nothing
	return z.connect(ctx, cmp.Or(a.word(0), z.server))
}

// do carries out a command.
func (z *zkCli) do(ctx context.Context, words []string) error {
	command, ok := zkCommands[words[0]]
	if !ok {
		listCommands(z.errs)
		return &failure{text: "Command not found: Command not found " + cliutil.Escaped(words[0]), code: exitNotFound}
	}
	if command.needs != nothing && z.c == nil {
		fmt.Fprintln(z.out, "Not connected")
		return nil
	}
	args, err := readZKArgs(words[1:], strings.Fields(command.options))
	switch {
	case err != nil:
	case len(args.words) < command.least:
		err = usageOf(words[0])
	case command.needs == aPath && len(args.words) > 0:
		err = checkPath(args.word(0), words[0] == "create" && args.has("s"))
	}
	if err != nil {
		return err
	}
	return command.do(z, ctx, args)
}

func listCommands(w io.Writer) {
	fmt.Fprintln(w, "ZooKeeper -server host:port -client-configuration properties-file cmd args")
	for _, name := range slices.Sorted(maps.Keys(zkCommands)) {
		if !slices.Contains(extras, name) {
			fmt.Fprintln(w, "\t"+name+" "+zkCommands[name].usage)
		}
	}
}

func (z *zkCli) printHistory(context.Context, zkArgs) error {
	for i := max(0, len(z.history)-11); i < len(z.history); i++ {
		fmt.Fprintf(z.out, "%d - %s\n", i, z.history[i])
	}
	return nil
}

// redo succeeds whatever comes of the command, as in ZooKeeper.
func (z *zkCli) redo(ctx context.Context, a zkArgs) error {
	if len(a.words) == 0 {
		return nil
	}
	n, err := strconv.Atoi(a.word(0))
	own := len(z.history) - 1
	switch {
	case err != nil:
		return fatalf("redo %s: history has the numbers", a.word(0))
	case n < 0 || n >= own:
		return failf("Command index out of range")
	case zkWords(z.history[n])[0] == "redo":
		return failf("No redoing redos")
	}
	z.history[own] = z.history[n]
	z.finish(z.do(ctx, zkWords(z.history[n])))
	return nil
}

func (z *zkCli) version(_ context.Context, a zkArgs) error {
	if len(a.words) > 0 {
		return usageOf("version")
	}
	fmt.Fprintln(z.out, "Gopherwood CLI version: "+z.release)
	return nil
}
