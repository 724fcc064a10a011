package migratecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/coord/migration/migrate"
	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/zoocfg"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/errclass"
)

const installHelp = `Give a stopped ZooKeeper server the files of "migrate back --by-files" or "migrate export".

Run it on that server, as root or as ZooKeeper's user, with a copy of the whole export. The server's previous
version-2 directories, in dataDir and dataLogDir, are renamed and kept. If it is interrupted, run it again.

Exit codes: 0 success, 1 other failure, 2 usage error, 10 ZooKeeper is running or has newer files.`

// installation puts an export into the directories of a ZooKeeper server.
type installation struct{ dryRun, allowDataLoss bool }

func newInstallCmd() *cobra.Command {
	var in installation
	cmd := &cobra.Command{
		Use:   "install EXPORT ZOO_CFG",
		Short: "Install exported files on a stopped ZooKeeper server",
		Long:  installHelp,
		Args:  cliutil.UsageArgs(cobra.ExactArgs(2)),
		RunE: func(cmd *cobra.Command, args []string) error {
			return in.run(cmd.Context(), cmd.OutOrStdout(), args[0], args[1])
		},
	}
	cmd.Flags().BoolVar(&in.dryRun, "dry-run", false, "print what would be done, and change nothing")
	cmd.Flags().BoolVar(&in.allowDataLoss, "allow-data-loss", false, "replace files that are newer than the export")
	return cmd
}

func (in *installation) run(ctx context.Context, w io.Writer, export, zooCfg string) error {
	c, err := zoocfg.Load(zooCfg)
	if err != nil {
		return cliutil.UsageError{Err: err}
	}
	if len(c.Servers) > 1 {
		export = filepath.Join(export, fmt.Sprint("server.", c.MyID))
	}
	files, err := zkdata.Find(export, "")
	if err != nil || len(files.Snapshots) != 1 || len(files.Logs) > 0 {
		return cliutil.Usagef("%q is missing, or is not an export for the server of %q", export, zooCfg)
	}
	snapshot := files.Snapshots[0]
	if err := checkStopped(ctx, zooCfg); err != nil {
		return err
	}
	own, absent := zkdata.Find(c.DataDir, c.DataLogDir)
	newer := func(f zkdata.File) bool { return f.Zxid > snapshot.Zxid }
	if absent == nil && !in.allowDataLoss && slices.ContainsFunc(slices.Concat(own.Snapshots, own.Logs), newer) {
		return errclass.Refused.New("ZooKeeper's files are newer than the export; to go on, add --allow-data-loss")
	}
	from, to := filepath.Dir(snapshot.Path), filepath.Join(c.DataDir, "version-2")
	var renames [][2]string
	for _, dir := range slices.Compact([]string{to, filepath.Join(cmp.Or(c.DataLogDir, c.DataDir), "version-2")}) {
		if _, err := os.Lstat(dir); err == nil {
			renames = append(renames, [2]string{dir, recovery.FreeName(dir + ".old")})
			fmt.Fprintf(w, "keep %q as %q\n", dir, renames[len(renames)-1][1])
		}
	}
	fmt.Fprintf(w, "copy %q, up to transaction %s, to %q\n", from, cliutil.Hex(snapshot.Zxid), to)
	if in.dryRun {
		_, err := fmt.Fprintln(w, "nothing was changed")
		return err
	}
	staged := to + ".unfinished"
	err = errors.Join(os.RemoveAll(staged), os.Mkdir(staged, 0o700), os.CopyFS(staged, os.DirFS(from)),
		recovery.GiveToOwner(c.DataDir, staged, nil))
	for _, r := range append(renames, [2]string{staged, to}) {
		if err == nil {
			unix.Sync()
			err = os.Rename(r[0], r[1])
		}
	}
	unix.Sync()
	return err
}

// checkStopped refuses a ZooKeeper server that is running.
func checkStopped(ctx context.Context, zooCfg string) error {
	var c zoocfg.Config
	var port string
	err := c.Read(zooCfg, "", func(p zoocfg.Property) error {
		if p.Key == "clientPort" || p.Key == "secureClientPort" {
			port = p.Value
		}
		return nil
	})
	addr := net.JoinHostPort(cmp.Or(c.ClientAddress, "localhost"), port)
	for _, server := range c.Servers {
		if server.ID == c.MyID && len(c.Servers) > 1 {
			addr = server.ElectionAddr()
		}
	}
	if err == nil && (migrate.Network{}).Probe(ctx, addr, 2*time.Second) == nil {
		return errclass.Refused.New("ZooKeeper seems to be running, because " + addr + " answers; stop it first")
	}
	return err
}
