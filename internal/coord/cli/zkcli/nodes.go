package zkcli

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"gopherwood/client"
	"gopherwood/internal/coord/cli/shell"
	"gopherwood/zk"
)

// watching reports whether a read is to leave a watch: by -w, or as up to 3.4 by a second argument.
func (z *zkCli) watching(a zkArgs, command, options string) bool {
	if len(a.words) > 1 {
		fmt.Fprintf(z.errs, "'%s path [watch]' has been deprecated. Please use '%[1]s %s path' instead.\n", command, options)
	}
	return a.has("w") || len(a.words) > 1
}

func (z *zkCli) read(ctx context.Context, path string, watch bool) ([]byte, zk.Stat, error) {
	if !watch {
		return z.c.Get(ctx, path)
	}
	data, stat, w, err := z.c.GetW(ctx, path)
	z.watch(w, path, zk.WatcherData)
	return data, stat, err
}

func (z *zkCli) get(ctx context.Context, a zkArgs) error {
	data, stat, err := z.read(ctx, a.word(0), z.watching(a, "get", "[-s] [-w]"))
	if err != nil {
		return err
	}
	if data == nil {
		data = []byte("null")
	}
	text := string(data)
	switch {
	case a.has("x"):
		text = hexTable(data)
	case a.has("b"):
		text = base64.StdEncoding.EncodeToString(data)
	}
	fmt.Fprintln(z.out, text)
	return z.statIf(a, stat, nil)
}

func (z *zkCli) stat(ctx context.Context, a zkArgs) (err error) {
	var stat zk.Stat
	var there bool
	var w *client.Watch
	if z.watching(a, "stat", "[-w]") {
		stat, there, w, err = z.c.ExistsW(ctx, a.word(0))
	} else {
		stat, there, err = z.c.Exists(ctx, a.word(0))
	}
	z.watch(w, a.word(0), zk.WatcherData)
	switch {
	case err != nil:
		return err
	case !there:
		return &client.Error{Op: "stat", Path: a.word(0), Cause: zk.ErrNoNode}
	}
	z.printStat(stat)
	return nil
}

func (z *zkCli) set(ctx context.Context, a zkArgs) error {
	version, err := a.version()
	if err != nil {
		return err
	}
	data := []byte(a.word(1))
	if a.has("b") {
		if data, err = base64.RawStdEncoding.DecodeString(strings.TrimRight(a.word(1), "=")); err != nil {
			return fatalf("-b: the data is not base64")
		}
	}
	stat, err := z.c.Set(ctx, a.word(0), data, version)
	return z.statIf(a, stat, err)
}

// createFlagsOf is the kind of node that the options of create ask for.
func createFlagsOf(a zkArgs) (f shell.CreateFlags, err error) {
	f = shell.CreateFlags{Ephemeral: a.has("e"), Sequential: a.has("s"), Container: a.has("c"), ACL: shell.OpenACL}
	switch ms, err := strconv.ParseInt(a.options["t"], 10, 64); {
	case f.Container && (f.Ephemeral || f.Sequential):
		return f, failf("-c cannot be combined with -s or -e. Containers cannot be ephemeral or sequential.")
	case !a.has("t"):
	case err != nil:
		return f, failf("-t argument must be a long value")
	case f.Ephemeral:
		return f, failf("TTLs cannot be used with Ephemeral znodes")
	case f.Container:
		return f, failf("TTLs cannot be used with Container znodes")
	case ms <= 0 || ms > zk.MaxTTL:
		return f, failf("ttl must be positive and cannot be larger than: %d", zk.MaxTTL)
	default:
		f.TTL = time.Duration(ms) * time.Millisecond
	}
	return f, nil
}

func (z *zkCli) create(ctx context.Context, a zkArgs) error {
	f, err := createFlagsOf(a)
	if err != nil {
		return err
	}
	o, err := f.Options()
	if err == nil && len(a.words) > 2 {
		if o.ACL, err = z.parseACL(a.word(2)); err != nil {
			fmt.Fprintln(z.errs, keeperText(zk.ErrInvalidACL, ""))
		}
	}
	if err != nil {
		return err
	}
	var data []byte
	if len(a.words) > 1 {
		data = []byte(a.word(1))
	}
	path, err := z.c.Create(ctx, a.word(0), data, o)
	if errors.Is(err, zk.ErrInvalidACL) {
		fmt.Fprintln(z.errs, keeperText(zk.ErrInvalidACL, a.word(0)))
	}
	if err == nil {
		fmt.Fprintln(z.errs, "Created "+path) // there, as in ZooKeeper
	}
	return err
}

func (z *zkCli) delete(ctx context.Context, a zkArgs) error {
	if len(a.words) > 1 {
		fmt.Fprintln(z.errs, "'delete path [version]' has been deprecated. Please use 'delete [-v version] path' instead.")
	}
	version, err := a.version()
	if err != nil {
		return err
	}
	return z.c.Delete(ctx, a.word(0), version)
}

func (z *zkCli) deleteAll(ctx context.Context, a zkArgs) error {
	batchSize, err := strconv.ParseInt(a.options["b"], 10, 32)
	if a.has("b") && err != nil {
		return failf("-b argument must be an int value")
	}
	_, err = shell.DeleteAll(ctx, z.c, a.word(0), int(batchSize), shell.NewProgress(z.stderr))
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

// javaDate is how Java prints a Date, in the local time zone.
const javaDate = "Mon Jan 02 15:04:05 MST 2006"

func (z *zkCli) printStat(s zk.Stat) {
	shell.WriteStat(z.out, s, func(ms int64) string { return time.UnixMilli(ms).Format(javaDate) })
}

// statIf prints the Stat of an operation if the option -s asks for it, and passes on the operation's error.
func (z *zkCli) statIf(a zkArgs, stat zk.Stat, err error) error {
	if err == nil && a.has("s") {
		z.printStat(stat)
	}
	return err
}

// hexTable is the table of get -x.
func hexTable(data []byte) string {
	const (
		perRow = 16
		rule   = "+--------+-------------------------------------------------+----------------+"
		head   = "         +-------------------------------------------------+\n" +
			"         |  0  1  2  3  4  5  6  7  8  9  a  b  c  d  e  f |\n" + rule + "\n"
	)
	if len(data) == 0 {
		return ""
	}
	var b strings.Builder
	for at := 0; at < len(data); at += perRow {
		row := data[at:min(at+perRow, len(data))]
		text := make([]byte, len(row))
		for i, c := range row {
			if text[i] = c; c < ' ' || c > '~' {
				text[i] = '.'
			}
		}
		fmt.Fprintf(&b, "|%08x| %-*s|%-*s|\n", at, 3*perRow, fmt.Sprintf("% x", row), perRow, text)
	}
	return head + b.String() + rule
}
