package zkcli

import (
	"cmp"
	"context"
	"encoding/base64"
	hexdump "encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"gopherwood/client"
	"gopherwood/internal/cli/cliutil"
	"gopherwood/internal/cli/shell"
	"gopherwood/zk"
)

// zkCommand is a command of ZooKeeper's shell.
type zkCommand struct {
	usage   string // what is behind its name
	options string // single words; one that ends in ":" takes a value
	least   int    // arguments
	local   bool   // it needs no connection
	do      func(z *zkCli, ctx context.Context, a zkArgs) error
}

// zkArgs are a command's arguments.
type zkArgs struct {
	options map[string]string
	words   []string
}

func (a zkArgs) has(option string) bool { _, ok := a.options[option]; return ok }

// word is an argument, or "" if there are not so many.
func (a zkArgs) word(i int) string {
	if i < len(a.words) {
		return a.words[i]
	}
	return ""
}

// version is the option -v; without it any will do.
func (a zkArgs) version() (int32, error) {
	text, ok := a.options["v"]
	if !ok {
		return client.AnyVersion, nil
	}
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil {
		return 0, cliutil.Usagef("-v %s: a version is a number", text)
	}
	return int32(n), nil
}

// zkCommands are the commands by their names.
var zkCommands map[string]zkCommand

func init() { // help is one of them, and lists them
	zkCommands = map[string]zkCommand{
		"addWatch":             {"[-m PERSISTENT|PERSISTENT_RECURSIVE] path", "m:", 1, false, (*zkCli).addWatch},
		"addauth":              {"scheme auth", "", 1, false, (*zkCli).addAuth},
		"close":                {"", "", 0, false, func(z *zkCli, _ context.Context, _ zkArgs) error { z.close(); return nil }},
		"config":               {"[-s]", "s w c", 0, false, (*zkCli).config},
		"connect":              {"[host:port]", "", 0, true, (*zkCli).reconnect},
		"create":               {"[-s] [-e] [-c] [-t ttl] path [data] [acl]", "s e c t:", 1, false, (*zkCli).create},
		"delete":               {"[-v version] path", "v:", 1, false, (*zkCli).delete},
		"deleteall":            {"path", "b:", 1, false, (*zkCli).deleteAll},
		"delquota":             {"[-n|-b|-N|-B] path", "n b N B", 1, false, (*zkCli).delQuota},
		"exit":                 {"", "", 0, true, zkQuit},
		"get":                  {"[-s] [-w] [-b] [-x] path", "s w b x", 1, false, (*zkCli).get},
		"getAcl":               {"[-s] path", "s", 1, false, (*zkCli).getACL},
		"getAllChildrenNumber": {"path", "", 1, false, (*zkCli).childrenNumber},
		"getEphemerals":        {"[path]", "", 0, false, (*zkCli).ephemerals},
		"help":                 {"", "", 0, true, (*zkCli).help},
		"history":              {"", "", 0, true, (*zkCli).printHistory},
		"listquota":            {"path", "", 1, false, (*zkCli).listQuota},
		"ls":                   {"[-s] [-w] [-R] path", "s w R", 1, false, (*zkCli).ls},
		"printwatches":         {"on|off", "", 0, true, (*zkCli).printWatches},
		"quit":                 {"", "", 0, true, zkQuit},
		"redo":                 {"number", "", 1, true, (*zkCli).redo},
		"removewatches":        {"[-c|-d|-a|-p|-r] path", "c d a p r l", 1, false, (*zkCli).removeWatches},
		"set":                  {"[-s] [-v version] [-b] path data", "s v: b", 2, false, (*zkCli).set},
		"setAcl":               {"[-s] [-v version] [-R] path acl", "s v: R", 2, false, (*zkCli).setACL},
		"setquota":             {"-n|-b|-N|-B value path", "n: b: N: B:", 1, false, (*zkCli).setQuota},
		"stat":                 {"[-w] path", "w", 1, false, (*zkCli).stat},
		"sync":                 {"path", "", 1, false, (*zkCli).sync},
		"version":              {"", "", 0, true, (*zkCli).version},
		"whoami":               {"", "", 0, false, (*zkCli).whoAmI},
	}
	zkCommands["rmr"] = zkCommands["deleteall"] // of 3.4
}

func zkQuit(*zkCli, context.Context, zkArgs) error { return errQuit }

func (z *zkCli) reconnect(ctx context.Context, a zkArgs) error {
	return z.connect(ctx, cmp.Or(a.word(0), z.server))
}

// do carries out a command.
func (z *zkCli) do(ctx context.Context, words []string) error {
	command, ok := zkCommands[words[0]]
	if !ok {
		if words[0] == "reconfig" {
			return cliutil.Usagef("reconfig is not in this shell; gopherwood cluster add and remove change the ensemble, and so does reconfig of ZooKeeper's own shell")
		}
		return cliutil.Usagef("command not found: %s; help lists the commands", words[0])
	}
	args, err := readZKArgs(words[1:], strings.Fields(command.options))
	if err != nil || len(args.words) < command.least {
		usage := strings.TrimSpace(words[0] + " " + command.usage)
		if err != nil {
			return cliutil.Usagef("%w; usage: %s", err, usage)
		}
		return cliutil.Usagef("usage: %s", usage)
	}
	if !command.local && z.c == nil {
		return errors.New("not connected; connect does it again")
	}
	ctx, cancel := context.WithTimeout(ctx, z.timeout)
	defer cancel()
	return command.do(z, ctx, args)
}

// readZKArgs tells options from other arguments. They may stand anywhere, and a negative number is none.
func readZKArgs(words, options []string) (a zkArgs, err error) {
	a.options = map[string]string{}
	for i := 0; i < len(words); i++ {
		name, dashed := strings.CutPrefix(words[i], "-")
		if _, err := strconv.Atoi(name); !dashed || name == "" || err == nil {
			a.words = append(a.words, words[i])
			continue
		}
		switch {
		case slices.Contains(options, name):
			a.options[name] = ""
		case !slices.Contains(options, name+":"):
			return a, fmt.Errorf("unrecognized option: -%s", name)
		case i+1 == len(words):
			return a, fmt.Errorf("no value behind the option -%s", name)
		default:
			i++
			a.options[name] = words[i]
		}
	}
	return a, nil
}

func (z *zkCli) help(context.Context, zkArgs) error {
	for _, name := range slices.Sorted(maps.Keys(zkCommands)) {
		fmt.Fprintln(z.out, strings.TrimRight("\t"+name+" "+zkCommands[name].usage, " "))
	}
	return nil
}

func (z *zkCli) printHistory(context.Context, zkArgs) error {
	for i := max(0, len(z.history)-11); i < len(z.history); i++ {
		fmt.Fprintf(z.out, "%d - %s\n", i, z.history[i])
	}
	return nil
}

func (z *zkCli) redo(ctx context.Context, a zkArgs) error {
	n, err := strconv.Atoi(a.word(0))
	if err != nil || n < 0 || n >= len(z.history) {
		return cliutil.Usagef("redo %s: history has the numbers", a.word(0))
	}
	words := zkWords(z.history[n])
	if words[0] == "redo" {
		return cliutil.Usagef("redo %d is itself a redo; name the command", n)
	}
	return z.do(ctx, words)
}

func (z *zkCli) printWatches(_ context.Context, a zkArgs) error {
	if len(a.words) > 0 {
		z.noWatches = a.word(0) != "on"
		return nil
	}
	fmt.Fprintln(z.out, "printwatches is "+map[bool]string{true: "off", false: "on"}[z.noWatches])
	return nil
}

func (z *zkCli) version(context.Context, zkArgs) error {
	fmt.Fprintln(z.out, "Gopherwood CLI version: "+z.release)
	return nil
}

// watch prints what a watch tells.
func (z *zkCli) watch(w *client.Watch) {
	if w != nil {
		w.Do(func(e client.Event) { z.printEvent(zk.StateSyncConnected, e) })
	}
}

func (z *zkCli) ls(ctx context.Context, a zkArgs) error {
	path := a.word(0)
	if a.has("R") {
		paths, err := shell.Walk(ctx, z.c, path)
		for _, p := range paths {
			fmt.Fprintln(z.out, p)
		}
		return shell.Partly(err)
	}
	var names []string
	var stat zk.Stat
	var w *client.Watch
	var err error
	if a.has("w") {
		names, stat, w, err = z.c.ChildrenW(ctx, path)
	} else {
		names, stat, err = z.c.Children(ctx, path)
	}
	if err != nil {
		return err
	}
	z.watch(w)
	slices.Sort(names)
	fmt.Fprintln(z.out, "["+strings.Join(names, ", ")+"]")
	return z.statIf(a, stat)
}

// statIf prints a Stat if the option -s asks for it.
func (z *zkCli) statIf(a zkArgs, stat zk.Stat) error {
	if !a.has("s") {
		return nil
	}
	return shell.WriteStat(z.out, stat)
}

func (z *zkCli) get(ctx context.Context, a zkArgs) error {
	var data []byte
	var stat zk.Stat
	var w *client.Watch
	var err error
	if a.has("w") {
		data, stat, w, err = z.c.GetW(ctx, a.word(0))
	} else {
		data, stat, err = z.c.Get(ctx, a.word(0))
	}
	if err != nil {
		return err
	}
	z.watch(w)
	text := string(data)
	switch {
	case data == nil:
		text = "null"
	case a.has("x"):
		text = strings.TrimSuffix(hexdump.Dump(data), "\n")
	case a.has("b"):
		text = base64.StdEncoding.EncodeToString(data)
	}
	fmt.Fprintln(z.out, text)
	return z.statIf(a, stat)
}

func (z *zkCli) stat(ctx context.Context, a zkArgs) error {
	var stat zk.Stat
	var there bool
	var w *client.Watch
	var err error
	if a.has("w") {
		stat, there, w, err = z.c.ExistsW(ctx, a.word(0))
	} else {
		stat, there, err = z.c.Exists(ctx, a.word(0))
	}
	if err != nil {
		return err
	}
	z.watch(w)
	if !there {
		return &client.Error{Op: "stat", Path: a.word(0), Cause: zk.ErrNoNode}
	}
	return shell.WriteStat(z.out, stat)
}

func (z *zkCli) set(ctx context.Context, a zkArgs) error {
	version, err := a.version()
	if err != nil {
		return err
	}
	data := []byte(a.word(1))
	if a.has("b") {
		if data, err = base64.StdEncoding.DecodeString(a.word(1)); err != nil {
			return cliutil.Usagef("-b: the data is not base64")
		}
	}
	stat, err := z.c.Set(ctx, a.word(0), data, version)
	if err != nil {
		return err
	}
	return z.statIf(a, stat)
}

func (z *zkCli) create(ctx context.Context, a zkArgs) error {
	f := shell.CreateFlags{Ephemeral: a.has("e"), Sequential: a.has("s"), Container: a.has("c"), ACL: shell.OpenACL}
	if text, ok := a.options["t"]; ok {
		ms, err := strconv.ParseInt(text, 10, 64)
		if err != nil || ms <= 0 || ms > zk.MaxTTL {
			return cliutil.Usagef("-t %s: give milliseconds from 1 to %d", text, zk.MaxTTL)
		}
		f.TTL = time.Duration(ms) * time.Millisecond
	}
	if len(a.words) > 2 {
		f.ACL = a.word(2)
	}
	o, err := f.Options()
	if err != nil {
		return err
	}
	var data []byte
	if len(a.words) > 1 {
		data = []byte(a.word(1))
	}
	path, err := z.c.Create(ctx, a.word(0), data, o)
	if err != nil {
		return err
	}
	fmt.Fprintln(z.errs, "Created "+path) // there, as in ZooKeeper
	return nil
}

func (z *zkCli) delete(ctx context.Context, a zkArgs) error {
	version, err := a.version()
	if err != nil {
		return err
	}
	return z.c.Delete(ctx, a.word(0), version)
}

func (z *zkCli) deleteAll(ctx context.Context, a zkArgs) error {
	_, err := shell.DeleteAll(ctx, z.c, a.word(0))
	return err
}

func (z *zkCli) sync(ctx context.Context, a zkArgs) error {
	if err := z.c.Sync(ctx, a.word(0)); err != nil {
		return err
	}
	fmt.Fprintln(z.out, "Sync is OK")
	return nil
}

func (z *zkCli) childrenNumber(ctx context.Context, a zkArgs) error {
	n, err := z.c.ChildrenNumber(ctx, a.word(0))
	if err == nil {
		fmt.Fprintln(z.out, n)
	}
	return err
}

func (z *zkCli) ephemerals(ctx context.Context, a zkArgs) error {
	paths, err := z.c.Ephemerals(ctx, cmp.Or(a.word(0), zk.Root))
	if err == nil {
		fmt.Fprintln(z.out, "["+strings.Join(paths, ", ")+"]")
	}
	return err
}

func (z *zkCli) config(ctx context.Context, a zkArgs) error {
	data, stat, err := z.c.Get(ctx, "/zookeeper/config")
	if err != nil {
		return err
	}
	fmt.Fprintln(z.out, string(data))
	return z.statIf(a, stat)
}
