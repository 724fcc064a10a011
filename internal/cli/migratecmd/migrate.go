package migratecmd

import (
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/internal/cli/cliutil"
	numbers "gopherwood/internal/member"
	"gopherwood/internal/migration/migrate"
	"gopherwood/internal/ops/recovery"
	"gopherwood/internal/server"
	"gopherwood/internal/state/tree"
	"gopherwood/internal/vfs"
	"gopherwood/replica"
)

// NewCommand returns the command migrate.
func NewCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "migrate",
		Short: "Move from ZooKeeper, while it serves or from its files, and back",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return cliutil.Usagef("there is no command migrate %q; gopherwood migrate --help lists them", args[0])
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newImportCmd(), newExportCmd())
	cmd.AddCommand(newCheckCmd(), newStatusCmd(), newSwitchCmd(), newBackCmd(), newFinishCmd())
	return cmd
}

// importFlags are those of migrate import.
type importFlags struct {
	dir       string
	id        uint16
	dryRun    bool
	json      bool
	anyDigest bool
	noLog     bool
}

func newImportCmd() *cobra.Command {
	var f importFlags
	cmd := &cobra.Command{
		Use:   "import DIR... --data-dir NEW",
		Short: "Make a data directory out of that of a ZooKeeper",
		Long: `Make a data directory out of that of a ZooKeeper 3.4 to 3.9, which stays as it is.

DIR is what its zoo.cfg calls dataDir, or the zoo.cfg itself, which also says where the log is. Stop the ZooKeeper first:
what it writes afterwards is not in the copy. Every znode comes with its data, stat and ACL, and every session, so clients
come back as after a restart.

Of an ensemble give the directories of all members, or of as many as you have. Where they differ is said, and what a
majority has is taken. Import on ONE server only. Then start it, and the others with empty directories: they join it and
get the data. It serves once a majority of the configured voters has joined, itself included.

Exit codes: 0 done, 1 any other failure, 2 wrong usage.`,
		Example: "  gopherwood migrate import /var/lib/zookeeper --dry-run\n  gopherwood migrate import /etc/zookeeper/zoo.cfg --data-dir /var/lib/gopherwood",
		Args:    cliutil.UsageArgs(cobra.MinimumNArgs(1)),
		RunE:    func(cmd *cobra.Command, args []string) error { return f.run(cmd, args) },
	}
	fs := cmd.Flags()
	fs.StringVar(&f.dir, "data-dir", "", "the data directory to make; it must be empty, but for a file myid, or not be there")
	fs.Uint16Var(&f.id, "id", 0, "the number of the server that will use it (default: that in the first DIR's myid, else 1)")
	fs.BoolVar(&f.dryRun, "dry-run", false, "only look")
	fs.BoolVar(&f.json, "json", false, "print JSON")
	fs.BoolVar(&f.anyDigest, "any-digest", false, "take data that are not what ZooKeeper's digests say")
	fs.BoolVar(&f.noLog, "no-log", false, "take a snapshot without a log for all that there is")
	cmd.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return cliutil.UsageError{Err: err} })
	return cmd
}

func (f *importFlags) run(cmd *cobra.Command, args []string) error {
	if f.dir == "" && !f.dryRun {
		return cliutil.Usagef("--data-dir is required: where the data go; or give --dry-run to look only")
	}
	var sources []*migrate.Source
	for _, path := range args {
		s, err := migrate.Open(path)
		if err != nil {
			return cliutil.UsageError{Err: err}
		}
		sources = append(sources, s)
	}
	if !cmd.Flags().Changed("id") {
		f.id = 1
		if id := sources[0].Files.MyID; id >= 0 && id <= numbers.MaxNumber {
			f.id = uint16(id)
		}
	}
	progress := newTicker(cmd.ErrOrStderr())
	t, sum, err := migrate.Read(sources, migrate.Config{
		Tree: server.TreeOptions, AnyDigest: f.anyDigest, NoLog: f.noLog, Progress: progress.read,
	})
	if err != nil {
		return err
	}
	if !f.dryRun {
		c := replica.RestoreConfig{Dir: f.dir, ServerID: numbers.Inside(uint64(f.id)), Keep: []string{"myid"}, Logger: slog.New(slog.DiscardHandler)}
		err := replica.Seed(c, func(w io.Writer) error {
			v := t.View()
			defer v.Close()
			_, err := v.WriteTo(w)
			return err
		})
		if err != nil {
			return err
		}
		if err := recovery.WriteMyID(vfs.OS(), f.dir, uint64(f.id)); err != nil {
			return err
		}
	}
	if f.json {
		return json.NewEncoder(cmd.OutOrStdout()).Encode(struct {
			*migrate.Summary
			Zxid string `json:"zxid"`
		}{sum, cliutil.Hex(sum.Zxid)})
	}
	printSummary(cmd.OutOrStdout(), sum)
	if f.dryRun {
		_, err = fmt.Fprintln(cmd.OutOrStdout(), "nothing was written")
	} else {
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s holds them; start server %d with it, and others of its ensemble with empty directories\n"+
			"import on no other server: an ensemble serves once a majority of its voters has joined this one\n", f.dir, f.id)
	}
	return err
}

// printSummary prints what there was to take.
func printSummary(w io.Writer, s *migrate.Summary) {
	fmt.Fprintf(w, "%s up to transaction %s:\n", s.From, cliutil.Hex(s.Zxid))
	fmt.Fprintf(w, "  %d znodes with %d bytes of data, %d of them ephemeral, %d containers, %d with a TTL; %d quotas\n",
		s.Nodes, s.Bytes, s.Ephemerals, s.Containers, s.TTLs, s.Quotas)
	fmt.Fprintf(w, "  %d sessions\n", s.Sessions)
	var schemes []string
	for _, scheme := range slices.Sorted(maps.Keys(s.Schemes)) {
		schemes = append(schemes, fmt.Sprintf("%q of %d znodes", scheme, s.Schemes[scheme]))
	}
	if len(schemes) > 0 {
		fmt.Fprintf(w, "  ACLs name identities of the schemes %s\n", strings.Join(schemes, ", "))
	}
	if s.Digest {
		fmt.Fprintln(w, "  the digest is the one that ZooKeeper has noted")
	}
	for _, note := range s.Notes {
		fmt.Fprintf(w, "  note: %s\n", note)
	}
}

// ticker tells whoever waits how far it is, once a second.
type ticker struct {
	w    io.Writer
	next time.Time
}

func newTicker(w io.Writer) *ticker { return &ticker{w: w, next: time.Now().Add(time.Second)} }

func (p *ticker) read(file string, znodes, transactions int) {
	if now := time.Now(); now.After(p.next) {
		p.next = now.Add(time.Second)
		fmt.Fprintf(p.w, "%s: %d znodes, and %d transactions of the log\n", file, znodes, transactions)
	}
}

// exportFlags are those of migrate export.
type exportFlags struct {
	dir      string
	backup   string
	version  string
	noDigest bool
	json     bool
}

func newExportCmd() *cobra.Command {
	var f exportFlags
	cmd := &cobra.Command{
		Use:   "export OUT --data-dir DIR --for VERSION",
		Short: "Write what a stock ZooKeeper starts from",
		Long: `Write what a stock ZooKeeper of a version starts from, out of the data directory of a server that is not running, or out of a
backup (gopherwood cluster backup), which a running ensemble gives.

A server that was alone becomes OUT, which is to be the ZooKeeper's dataDir. Of an ensemble there is OUT/server.N for each
member: copy each to its server. Of a stopped ensemble take the member that was stopped last.

Clients come back with their sessions, as after a restart. What the version can't hold is named.

Exit codes: 0 done, 1 any other failure, 2 wrong usage.`,
		Example: "  gopherwood migrate export /var/lib/zookeeper --data-dir /var/lib/gopherwood --for 3.9.5",
		Args:    cliutil.UsageArgs(cobra.ExactArgs(1)),
		RunE:    func(cmd *cobra.Command, args []string) error { return f.run(cmd, args[0]) },
	}
	fs := cmd.Flags()
	fs.StringVar(&f.dir, "data-dir", "", "the data directory of a server that is not running")
	fs.StringVar(&f.backup, "backup", "", "a backup, in place of a data directory")
	fs.StringVar(&f.version, "for", "", "the version of ZooKeeper, such as 3.9.5")
	fs.BoolVar(&f.noDigest, "no-digest", false, "leave out the digest, for a 3.9 with digest.enabled=false: it can't read one")
	fs.BoolVar(&f.json, "json", false, "print JSON")
	cmd.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return cliutil.UsageError{Err: err} })
	return cmd
}

func (f *exportFlags) run(cmd *cobra.Command, out string) error {
	if (f.dir == "") == (f.backup == "") {
		return cliutil.Usagef("give --data-dir, the data directory of a server that is not running, or --backup, a backup")
	}
	if f.version == "" {
		return cliutil.Usagef("--for is required: the version of ZooKeeper that will start, such as 3.9.5")
	}
	version, err := migrate.ParseVersion(f.version)
	if err != nil {
		return cliutil.UsageError{Err: fmt.Errorf("--for: %w", err)}
	}
	t, err := f.read()
	if err != nil {
		return err
	}
	done, err := migrate.Write(vfs.OS(), t, version, out, f.noDigest)
	if err != nil {
		return err
	}
	if f.json {
		return json.NewEncoder(cmd.OutOrStdout()).Encode(struct {
			*migrate.Exported
			Zxid string `json:"zxid"`
		}{done, cliutil.Hex(done.Zxid)})
	}
	w := cmd.OutOrStdout()
	for _, note := range done.Notes {
		fmt.Fprintf(w, "note: %s\n", note)
	}
	_, err = fmt.Fprintf(w, "%d znodes up to transaction %s, for ZooKeeper %s: %s\n", done.Nodes, cliutil.Hex(done.Zxid), f.version, strings.Join(done.Dirs, ", "))
	return err
}

// read is the state that is to be written.
func (f *exportFlags) read() (*tree.Tree, error) {
	if f.dir != "" {
		return migrate.ReadData(f.dir, server.TreeOptions)
	}
	b, err := os.Open(f.backup)
	if err != nil {
		return nil, cliutil.UsageError{Err: err}
	}
	defer b.Close()
	return migrate.ReadBackup(b, server.TreeOptions)
}
