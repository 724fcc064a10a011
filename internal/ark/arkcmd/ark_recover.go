package arkcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"

	"github.com/spf13/cobra"

	"gopherwood/internal/ark/admin"
	"gopherwood/internal/ark/metadata/metarecovery"
	"gopherwood/internal/cluster/clustercmd"
	"gopherwood/internal/cluster/doctor"
	"gopherwood/internal/platform/cliutil"
)

const arkRecoverHelp = `Rebuild the metadata after a majority of the metadata servers has lost it.

Stop all metadata servers, and run this on one of them, with its --data-dir and --disk. It finds the copies of the
metadata there: what is left of DATA-DIR/master, and the automatic backups on the disks. Each SOURCE is a further
backup, disk or data directory, such as one that was copied from another server. It takes the newest copy that is
intact, says what that lacks, and keeps the previous DATA-DIR/master under another name. It needs no running server.
It fails, and changes nothing, on a server that the backups do not show as a metadata server.

--dry-run lists and verifies the copies, also on a server that is running or only stores data.

Exit codes: 0 success, 1 failure, 2 usage error, 3 no such SOURCE or disk, 10 --allow-data-loss is needed.`

func newArkRecoverCmd() *cobra.Command {
	var o metarecovery.Options
	var id int
	var json bool
	cmd := &cobra.Command{
		Use: "recover [SOURCE...]", Short: "Rebuild lost metadata from a surviving server or a backup",
		Long: arkRecoverHelp,
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.Sources, o.ServerID = args, uint16(id); o.DataDir == "" {
				return cliutil.Usagef("--data-dir is required: give that of the server")
			}
			report, failure := metarecovery.Recover(o)
			text := report.Table()
			if failure == nil {
				text = report.String()
			}
			err := cliutil.EmitText(cmd.OutOrStdout(), json, report, func(w io.Writer) { fmt.Fprint(w, text) })
			return cmp.Or(failure, err)
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.DataDir, "data-dir", "", "the server's data directory, as for ark serve")
	f.StringArrayVar(&o.Disks, "disk", nil, "directory of one of its disks, as for ark serve; repeat for each")
	f.IntVar(&id, "id", 0, "its server ID (default: the one that its disks have)")
	f.BoolVar(&o.DryRun, "dry-run", false, "list and verify the copies, and change nothing")
	f.BoolVar(&o.AllowDataLoss, "allow-data-loss", false,
		"accept a copy that is known to lack changes, such as a backup")
	f.BoolVar(&json, "json", false, "print JSON")
	cliutil.Range(f, "id", 0, math.MaxUint16)
	return cmd
}

// Service describes Ark to the command cluster.
func Service() clustercmd.Service {
	return clustercmd.Service{
		Doctor:   func(context.Context) doctor.Service { return admin.DoctorService() },
		Recovery: metarecovery.Service(),
	}
}
