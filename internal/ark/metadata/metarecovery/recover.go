// Package metarecovery rebuilds a metadata server from a survivor or a backup: "gopherwood ark recover", and what
// "gopherwood cluster recover" does for Ark.
package metarecovery

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"

	arkserver "gopherwood/internal/ark/server"
	"gopherwood/internal/ark/storage/chunkstore"
	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/vfs"
)

// newMasterDir is where the metadata is rebuilt, before it takes the place of the old.
const newMasterDir = arkserver.MasterDirName + ".new"

// maxSearchDepth is how far below a given directory Recover looks for metadata and backups.
const maxSearchDepth = 6

var services = []recovery.Service{Service()}

// Options describe the stopped metadata server that Recover rebuilds.
type Options struct {
	DataDir       string
	Disks         []string // default: the one in DataDir
	ServerID      uint16   // 0: the one that its disks or its metadata have
	Sources       []string // further backups, disks or data directories, or directories above them
	DryRun        bool
	AllowDataLoss bool
}

// Report says what Recover has found and done.
type Report struct {
	Sources  []*Source `json:"sources"` // the newest first
	Chosen   *Source   `json:"chosen,omitempty"`
	Server   uint16    `json:"server,omitempty"`
	SetAside string    `json:"set_aside,omitempty"` // the new name of the previous metadata
	DryRun   bool      `json:"dry_run"`
}

// Recover rebuilds a metadata server from the newest copy of the metadata that it finds. It deletes nothing, and can
// be interrupted and repeated. The report is valid even after an error.
func Recover(o Options) (*Report, error) {
	r := &Report{DryRun: o.DryRun, Sources: []*Source{}}
	disks, err := o.survey(r)
	if err == nil {
		err = o.choose(r)
	}
	if o.DryRun || r.Chosen == nil {
		return r, err
	}
	consent := err // it is pointless to ask for that on the wrong server
	if r.Server, err = o.serverID(disks, r.Sources); err == nil {
		err = checkMetadataServer(r)
	}
	if err = cmp.Or(err, consent); err != nil {
		return r, err
	}
	return r, o.rebuild(r)
}

// checkMetadataServer fails unless some source shows the server as a metadata server. No other reads what is rebuilt.
func checkMetadataServer(r *Report) error {
	var members []uint16
	for _, s := range r.Sources {
		if s.server == r.Server {
			return nil
		}
		if s.Problem == "" {
			members = append(members, s.members...)
		}
	}
	if len(members) == 0 || slices.Contains(members, r.Server) {
		return nil
	}
	return fmt.Errorf("server %d is not a metadata server, so a recovery here would have no effect; run this on one "+
		"of the servers %v, and if that has no newer copy, give it a copy of %s as SOURCE",
		r.Server, slices.Compact(slices.Sorted(slices.Values(members))), r.Chosen.Path)
}

// survey finds the sources, and returns the identity of the disks.
func (o *Options) survey(r *Report) (disks chunkstore.Identity, err error) {
	finder := &search{o: o, seen: make(map[string]bool)}
	for i, path := range slices.Concat(o.Sources, o.Disks) {
		if err := finder.in(path, i < len(o.Sources), maxSearchDepth); err != nil {
			return disks, err
		}
	}
	if err := finder.in(o.DataDir, false, maxSearchDepth); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return disks, err
	}
	for _, dir := range append(slices.Clip(o.Disks), arkserver.DefaultDisk(o.DataDir)) {
		if disks.FileSystem == 0 {
			disks = chunkstore.PeekIdentity(vfs.OS(), dir)
		}
		if err := chunkstore.CheckStopped(vfs.OS(), dir); err != nil && !o.DryRun {
			return disks, fmt.Errorf("the disk in %s is in use (%w); stop that server first", dir, err)
		}
	}
	r.Sources = append(r.Sources, finder.found...)
	slices.SortStableFunc(r.Sources, newestFirst)
	return disks, keepOneFileSystem(r.Sources, disks.FileSystem)
}

// choose takes the first source that can be used, and asks for consent if that is known to lack changes.
func (o *Options) choose(r *Report) error {
	loss := ""
	for _, s := range r.Sources {
		if s.Problem == "" && !s.Backup {
			_, err := recovery.Recover(recovery.Options{Services: services, DryRun: true, AllowDataLoss: true}, []string{s.Path})
			if err != nil {
				s.Problem = strings.TrimPrefix(err.Error(), "replica: ")
			}
		}
		if s.Problem == "" {
			r.Chosen = s
			break
		}
		if !s.harmless {
			loss = cmp.Or(loss, s.Path+" may be newer, but can't be used")
		}
	}
	switch {
	case r.Chosen == nil:
		return fmt.Errorf("no usable copy of the metadata was found in %s; give this server's disks with --disk, "+
			"or copy the directory DISK/backups from another server and give it as SOURCE",
			strings.Join(slices.Concat([]string{o.DataDir}, o.Disks, o.Sources), ", "))
	case r.Chosen.Backup:
		loss = "the changes after " + recovery.BothZones(r.Chosen.Time) + " are in no backup that was found"
	}
	if loss != "" && !o.AllowDataLoss && !o.DryRun {
		return fmt.Errorf("%w: %s. If no other server has a newer copy, add --allow-data-loss", offline.ErrDataLoss,
			loss)
	}
	return nil
}

func (o *Options) serverID(disks chunkstore.Identity, sources []*Source) (uint16, error) {
	own := disks.Server
	for _, s := range sources {
		if vfs.SameDir(s.Path, filepath.Join(o.DataDir, arkserver.MasterDirName)) {
			own = cmp.Or(own, s.server)
		}
	}
	switch {
	case o.ServerID == 0 && own == 0:
		return 0, fmt.Errorf("%s does not show which server it belongs to; give that with --id", o.DataDir)
	case o.ServerID != 0 && own != 0 && o.ServerID != own:
		return 0, fmt.Errorf("--id is %d, but the data in %s belongs to server %d", o.ServerID, o.DataDir, own)
	}
	return cmp.Or(o.ServerID, own), nil
}

// rebuild makes the new directory beside the old one, and then exchanges them.
func (o *Options) rebuild(r *Report) error {
	fsys, built := vfs.OS(), filepath.Join(o.DataDir, newMasterDir)
	if err := errors.Join(os.RemoveAll(built), fsys.MkdirAll(built)); err != nil {
		return err
	}
	target := recovery.Options{Services: services, Dir: built, ServerID: r.Server, AllowDataLoss: o.AllowDataLoss}
	var err error
	if r.Chosen.Backup {
		_, err = recovery.RestoreFile(target, r.Chosen.Path)
	} else {
		_, err = recovery.Recover(target, []string{r.Chosen.Path})
	}
	if err == nil {
		err = recovery.GiveToOwner(o.DataDir, built, nil)
	}
	master := filepath.Join(o.DataDir, arkserver.MasterDirName)
	if _, missing := os.Lstat(master); err == nil && missing == nil {
		r.SetAside = recovery.FreeName(master + ".old")
		err = os.Rename(master, r.SetAside)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(built))
	}
	if err := fsys.Rename(built, master); err != nil {
		return err
	}
	return fsys.SyncDir(o.DataDir)
}

// Table lists the sources.
func (r *Report) Table() string {
	if len(r.Sources) == 0 {
		return ""
	}
	var b strings.Builder
	t := tabwriter.NewWriter(&b, 0, 4, 2, ' ', 0)
	fmt.Fprintln(t, "KIND\tAS OF\tINDEX\tSTATE\tPATH")
	for _, s := range r.Sources {
		kind, state := "metadata", "readable"
		if s.Backup {
			kind, state = "backup", "verified"
		}
		if s.Problem != "" {
			state = "unusable"
		}
		fmt.Fprintf(t, "%s\t%s\t%d\t%s\t%q\n", kind, recovery.Stamp(s.Time), s.Index, state, s.Path)
	}
	t.Flush() // into a Builder, which never fails
	for _, s := range r.Sources {
		if s.Problem != "" {
			fmt.Fprintf(&b, "warning: %q can't be used: %q\n", s.Path, s.Problem)
		}
	}
	return b.String()
}

// String is the report of a Recover that has succeeded, with the next steps.
func (r *Report) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\nSource: %q.\n", r.Table(), r.Chosen.Path)
	if !r.Chosen.named && slices.ContainsFunc(r.Sources, (*Source).isNamedBackup) {
		b.WriteString("That was in use later than the SOURCE that you have given. To go back to a backup, run " +
			"\"gopherwood cluster set-aside DATA-DIR/master\" on all metadata servers, and restore it on one.\n")
	}
	if at := recovery.BothZones(r.Chosen.Time); r.Chosen.Backup {
		fmt.Fprintf(&b,
			"Lost: all changes of the metadata after %s. Files that were created since then have no name, and "+
				"small ones that a mount has written are gone.\n", at)
	} else {
		fmt.Fprintf(&b, "May be lost: changes after %s that reached only the other metadata servers.\n", at)
	}
	if r.DryRun {
		return b.String() + "Compare this with the other servers: use the one whose source is the newest.\n" +
			recovery.DryRunNote
	}
	if r.SetAside != "" {
		fmt.Fprintf(&b, "The previous metadata is kept in %q.\n", r.SetAside)
	}
	fmt.Fprintf(&b, `Server %d has the recovered metadata. Next:
  1. Stop each other metadata server, and run "gopherwood cluster set-aside DATA-DIR/master" if that exists.
  2. Start all servers as usual. Server %[1]d must be in --masters.
  3. Run "gopherwood ark fsck". It lists the files that could not be brought back.
`, r.Server)
	return b.String()
}
