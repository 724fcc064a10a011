package migratecmd

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/coord/config"
	"gopherwood/internal/coord/migration/migrate"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/treerecovery"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/cliutil"
	numbers "gopherwood/internal/platform/member"
	"gopherwood/internal/platform/vfs"
)

// NewCommand returns the command migrate.
func NewCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "migrate",
		Short: "Migrate from ZooKeeper, live or offline, and roll back",
	}
	cmd.AddCommand(newImportCmd(), newExportCmd(), newInstallCmd())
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
	lossy     bool
}

func newImportCmd() *cobra.Command {
	var f importFlags
	cmd := &cobra.Command{
		Use:   "import DIR... --data-dir NEW",
		Short: "Import ZooKeeper's data files (offline migration)",
		Long: `Create a data directory from the files of ZooKeeper 3.4 to 3.9, which are not modified.

DIR is ZooKeeper's dataDir, or its zoo.cfg, which also locates the transaction log. Stop ZooKeeper first:
later writes are not imported. Znodes keep their data, stat and ACL, and sessions are preserved, so clients
reconnect as after a restart.

For an ensemble, give the directories of a majority of the voters. Differences are reported, and the
state that a majority has is imported. Import on ONE server only. Then start it, and the others with empty
directories. The ensemble serves once a majority of the configured voters, including that server, has
joined.

Exit codes: 0 success, 1 other failure, 2 usage error, 10 writes may be lost without --allow-data-loss.`,
		Args: cliutil.UsageArgs(cobra.MinimumNArgs(1)),
		RunE: f.run,
	}
	fs := cmd.Flags()
	fs.StringVar(&f.dir, "data-dir", "", "data directory to create; it must be absent, or empty except for myid")
	fs.Uint16Var(&f.id, "id", 0, "ID of the server that will use it (default: the first DIR's myid, else 1)")
	cliutil.Range(fs, "id", 0, numbers.MaxNumber)
	fs.BoolVar(&f.dryRun, "dry-run", false, "verify and describe the source, and write nothing")
	fs.BoolVar(&f.json, "json", false, "print JSON")
	fs.BoolVar(&f.anyDigest, "any-digest", false, "import even if the data does not match ZooKeeper's digests")
	fs.BoolVar(&f.noLog, "no-log", false, "import a snapshot that has no transaction log")
	fs.BoolVar(&f.lossy, "allow-data-loss", false, "import a minority of an ensemble, or a ZooKeeper that is running")
	return cmd
}

// checkZooCfg refuses a zoo.cfg that serve would refuse, or whose server runs. The path may also be a data directory.
func (f *importFlags) checkZooCfg(ctx context.Context, path string) error {
	if info, err := os.Stat(path); err != nil || info.IsDir() {
		return nil
	}
	if _, err := config.Load(path); err != nil {
		return cliutil.UsageError{Err: err}
	}
	if f.dryRun || f.lossy {
		return nil
	}
	return checkStopped(ctx, path)
}

func (f *importFlags) run(cmd *cobra.Command, args []string) error {
	if f.dir == "" && !f.dryRun {
		return cliutil.Usagef("--data-dir is required: the directory to create; or use --dry-run to only verify the source")
	}
	var sources []*migrate.Source
	for _, path := range args {
		if err := f.checkZooCfg(cmd.Context(), path); err != nil {
			return err
		}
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
	t, sum, err := migrate.Read(sources, migrate.Config{
		Tree: state.TreeOptions, AnyDigest: f.anyDigest, NoLog: f.noLog, Progress: newProgress(cmd.ErrOrStderr()),
		AllowMinority: f.lossy || f.dryRun,
	})
	if err != nil {
		return err
	}
	if !f.dryRun {
		c := offline.RestoreConfig{Dir: f.dir, ServerID: numbers.Inside(uint64(f.id)), Keep: []string{"myid"}, Logger: slog.New(slog.DiscardHandler)}
		err := offline.Seed(c, func(w io.Writer) error {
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
	report := struct {
		*migrate.Summary
		Zxid string `json:"zxid"`
	}{sum, cliutil.Hex(sum.Zxid)}
	return cliutil.EmitText(cmd.OutOrStdout(), f.json, report, func(w io.Writer) {
		printSummary(w, sum)
		if f.dryRun {
			fmt.Fprintln(w, "nothing was written")
			return
		}
		fmt.Fprintf(w, "imported into %s; start server %d with it, and the other members with empty directories\n"+
			"import on no other server: an ensemble serves once a majority of its voters has joined this one\n", f.dir, f.id)
	})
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
		fmt.Fprintf(w, "  ACLs use the schemes %s\n", strings.Join(schemes, ", "))
	}
	if s.Digest {
		fmt.Fprintln(w, "  the digest matches ZooKeeper's")
	}
	for _, note := range s.Notes {
		fmt.Fprintf(w, "  note: %s\n", note)
	}
}

// newProgress returns a function that tells whoever waits how far the import is, once a second.
func newProgress(w io.Writer) func(file string, znodes, transactions int) {
	next := time.Now().Add(time.Second)
	return func(file string, znodes, transactions int) {
		if now := time.Now(); now.After(next) {
			next = now.Add(time.Second)
			fmt.Fprintf(w, "%s: %d znodes, and %d transactions of the log\n", file, znodes, transactions)
		}
	}
}

// exportFlags are those of migrate export.
type exportFlags struct {
	dirs     []string
	lossy    bool
	backup   string
	version  string
	noDigest bool
	json     bool
}

func newExportCmd() *cobra.Command {
	var f exportFlags
	cmd := &cobra.Command{
		Use:   "export OUT --data-dir DIR --for VERSION",
		Short: "Export the data in ZooKeeper's format (offline rollback)",
		Long: `Write data files for a given ZooKeeper version, from a stopped server's data directory or from a backup
(gopherwood cluster backup).

Copy OUT to each ZooKeeper server, and run "gopherwood migrate install" there. From a stopped ensemble, give the
directories of a majority of the voters; the newest is exported.

Sessions are preserved, so clients reconnect as after a restart. Anything that the version cannot represent
is reported.

Exit codes: 0 success, 1 other failure, 2 usage error, 10 writes may be lost without --allow-data-loss.`,
		Args: cliutil.UsageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, args[0]) },
	}
	fs := cmd.Flags()
	fs.StringArrayVar(&f.dirs, "data-dir", nil, "data directory of a stopped server, or a copy; repeatable")
	fs.BoolVar(&f.lossy, "allow-data-loss", false, "export from a minority of the voters")
	fs.StringVar(&f.backup, "backup", "", "backup file to export instead of a data directory")
	fs.StringVar(&f.version, "for", "", "target ZooKeeper version, such as 3.9.5")
	fs.BoolVar(&f.noDigest, "no-digest", false, "omit the digest, which ZooKeeper 3.9 with digest.enabled=false cannot read")
	fs.BoolVar(&f.json, "json", false, "print JSON")
	return cmd
}

func (f *exportFlags) run(cmd *cobra.Command, out string) error {
	if (len(f.dirs) == 0) == (f.backup == "") {
		return cliutil.Usagef("give either --data-dir, the data directory of a stopped server, or --backup, a backup file")
	}
	if f.version == "" {
		return cliutil.Usagef("--for is required: the target ZooKeeper version, such as 3.9.5")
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
	report := struct {
		*migrate.Exported
		Zxid string `json:"zxid"`
	}{done, cliutil.Hex(done.Zxid)}
	return cliutil.EmitText(cmd.OutOrStdout(), f.json, report, func(w io.Writer) {
		for _, note := range done.Notes {
			fmt.Fprintf(w, "note: %s\n", note)
		}
		fmt.Fprintf(w, "%d znodes up to transaction %s, for ZooKeeper %s: %s\n",
			done.Nodes, report.Zxid, f.version, strings.Join(done.Dirs, ", "))
	})
}

// read is the state that is to be written.
func (f *exportFlags) read() (*tree.Tree, error) {
	if len(f.dirs) > 0 {
		report, err := recovery.Survey(&recovery.Options{}, f.dirs)
		if err != nil {
			return nil, err
		}
		servers := make(map[uint64]bool)
		for _, s := range report.Survivors {
			servers[s.Server] = true
		}
		t, err := treerecovery.ReadData(report.Chosen, state.TreeOptions)
		if err != nil || f.lossy {
			return t, err
		}
		return t, migrate.CheckMajority(len(servers), migrate.VotersIn(t))
	}
	b, err := os.Open(f.backup)
	if err != nil {
		return nil, cliutil.UsageError{Err: err}
	}
	defer b.Close()
	return treerecovery.ReadBackup(b, state.TreeOptions)
}
