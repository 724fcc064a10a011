package localapi_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"gopherwood/ark"
	"gopherwood/internal/ark/arkcmd"
	"gopherwood/internal/ark/arktest"
	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/access"
	"gopherwood/internal/ark/client/localapi"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/pki"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

// secret is in the data, an extended attribute and the names that only the owner may know.
const secret = "heath-mole"

var (
	stranger = unixmode.User{UID: 3003, GID: 3003}
	rival    = unixmode.User{UID: 3002, GID: 4002, Groups: []uint32{0, 4003}} // of another team
	owner    = unixmode.User{UID: 3001, GID: 4001}
	operator = unixmode.User{UID: 3004, GID: 3004} // has the administrator's certificate
)

// layout has the modes that protect the owner's files: those of their directory, or their own.
type layout struct {
	name              string
	top, subdir, file fs.FileMode
}

var closedDirectory, privateFiles = layout{"directory", 0o770, 0o777, 0o666}, layout{"files", 0o755, 0o770, 0o660}

// TestEveryEntranceHasARow takes the entrances from the program. It is in this package, whose operations and callers
// can't be reached from outside without root.
func TestEveryEntranceHasARow(t *testing.T) {
	var all []string
	for _, v := range []any{&ark.Client{}, ark.Trash{}, ark.Quotas{}, ark.Sessions{}, ark.Snapshots{}, ark.Caches{}} {
		receiver := reflect.Indirect(reflect.ValueOf(v)).Type().Name()
		for method := range reflect.TypeOf(v).Methods() {
			all = append(all, receiver+"."+method.Name)
		}
	}
	var walk func(*cobra.Command)
	walk = func(cmd *cobra.Command) {
		if !cmd.HasSubCommands() {
			all = append(all, cmd.CommandPath())
		}
		for _, sub := range cmd.Commands() {
			walk(sub)
		}
	}
	walk(arkcmd.NewCommand())
	for _, op := range localapi.Operations() {
		all = append(all, "api "+op)
	}
	listed := slices.Clone(withoutFiles)
	for _, r := range rows {
		listed = append(listed, r.entrance)
	}
	for _, name := range all {
		if !slices.Contains(listed, name) {
			t.Errorf("%s needs a row, or a place in withoutFiles", name)
		}
	}
	for _, name := range listed {
		if !slices.Contains(all, name) {
			t.Errorf("%s does not exist", name)
		}
	}
}

// TestEntrances tries each row as each caller. Others must learn no secret and change nothing; the owner and the
// operators must succeed, which shows that the row can.
func TestEntrances(t *testing.T) {
	for _, config := range []string{"open", "roles"} {
		t.Run(config, func(t *testing.T) {
			c := startCluster(t, config == "roles")
			for _, l := range []layout{closedDirectory, privateFiles} {
				shared := c.plant(l)
				for _, r := range rows {
					t.Run(l.name+"/"+r.entrance, func(t *testing.T) { c.try(t, r, l, shared) })
				}
			}
		})
	}
}

func (c *cluster) try(t *testing.T, r row, l layout, shared string) {
	before := c.describe(shared)
	for _, user := range []unixmode.User{stranger, rival} {
		out, err := r.run(c.visit(t, user, shared))
		if strings.Contains(fmt.Sprintf("%+v %v", out, err), secret) {
			t.Errorf("user %d has learned a secret: %+v, %v", user.UID, out, err)
		}
		refused := errors.Is(err, fs.ErrPermission)
		if strings.HasPrefix(r.entrance, "ark ") {
			refused = cliutil.ExitCode(err) == cliutil.ExitNoAuth
		}
		switch {
		case r.traits&filters != 0:
		case r.traits&looks != 0 && l == privateFiles:
			if err != nil {
				t.Errorf("user %d may look, but gets %v", user.UID, err)
			}
		case !refused:
			t.Errorf("user %d is not refused: %v", user.UID, err)
		}
		if after := c.describe(shared); after != before {
			t.Fatalf("user %d has changed\n%s\nto\n%s", user.UID, before, after)
		}
	}
	allowed := []unixmode.User{owner, {}}
	if c.certs != nil && !strings.HasPrefix(r.entrance, "api ") { // an agent has its own certificate
		allowed = append(allowed, operator)
	}
	for _, user := range allowed {
		dir := shared
		if r.traits&changes != 0 {
			dir = c.plant(l)
		}
		out, err := r.run(c.visit(t, user, dir))
		switch {
		case r.traits&needsAdmin != 0 && c.certs != nil && user.UID == owner.UID:
			if !errors.Is(err, ark.ErrForbidden) {
				t.Errorf("a writer gets %v", err)
			}
		case err != nil:
			t.Errorf("user %d: %v", user.UID, err)
		case r.traits&reveals != 0 && !strings.Contains(fmt.Sprintf("%+v", out), secret):
			t.Errorf("user %d does not get the secret: %+v", user.UID, out)
		}
	}
}

// cluster is one server, with a client for each user.
type cluster struct {
	*testing.T
	servers []string
	certs   map[wire.Role]*ark.TLS // nil without TLS
	clients map[uint32]*ark.Client
	connect func(*testing.T, unixmode.User) localapi.Request
	trees   int
	holder  uint64 // the session that has a secret name open
}

func startCluster(t *testing.T, roles bool) *cluster {
	c, disk := &cluster{T: t, clients: make(map[uint32]*ark.Client)}, vfstest.NewMem(1)
	disk.SetCapacity(arktest.DiskBytes)
	if roles {
		subjects := []pki.Subject{
			{Name: "w", Role: wire.RoleWriter}, {Name: "a", Role: wire.RoleAdmin},
			{Name: "127.0.0.1", Role: wire.RoleServer},
		}
		files, err := pki.Ensure(t.TempDir(), subjects)
		c.must(err)
		c.certs = make(map[wire.Role]*ark.TLS)
		for i, s := range subjects {
			c.certs[s.Role] = &ark.TLS{CertFile: files[1+i].Path, CAFile: files[0].Path}
		}
	}
	c.servers = arktest.Start(t, arktest.Options{Config: func(cfg *server.Config) {
		cfg.Env.FS, cfg.Env.ChainsPerDisk, cfg.Env.ChunkBytes = func(string) vfs.FS { return disk }, 2, 64<<10
		if own := c.certs[wire.RoleServer]; own != nil {
			cfg.TLS = &replica.TLSFiles{CertFile: own.CertFile, CAFile: own.CAFile}
		}
	}}).Addrs()
	for _, user := range []unixmode.User{{}, stranger, rival, owner, operator} {
		one, err := ark.Dial(access.Claim(t.Context(), user), ark.Config{Servers: c.servers, TLS: c.certOf(user)})
		c.must(err)
		t.Cleanup(func() { one.Close() })
		c.clients[user.UID] = one
		c.must(one.WriteFile(t.Context(), fmt.Sprint("/first-", user.UID), []byte("everybody may")))
	}
	if roles {
		_, err := c.clients[0].Admin().Configure(t.Context(), ark.Change{Roles: &roles})
		c.must(err)
	}
	// The callers of an agent do not inherit the role of its certificate.
	config := client.Config{Servers: c.servers, TLS: (*client.TLS)(c.certs[wire.RoleAdmin])}
	agent, err := client.Dial(t.Context(), config)
	c.must(err)
	t.Cleanup(func() { agent.Close() })
	c.connect = localapi.Serve(t, agent)
	return c
}

func (c *cluster) must(errs ...error) {
	c.Helper()
	if err := errors.Join(errs...); err != nil {
		c.Fatal(err)
	}
}

func (c *cluster) certOf(user unixmode.User) *ark.TLS {
	if user.UID == 0 || user.UID == operator.UID {
		return c.certs[wire.RoleAdmin]
	}
	return c.certs[wire.RoleWriter]
}

// plant makes a directory with "drop", which is everybody's, and the owner's "own". The rival owns a file that was
// removed from there. "old" is a snapshot of "own". The first such directory also has a quota, a cache, the source of a
// snapshot and a locked file with secret names.
func (c *cluster) plant(l layout) string {
	c.trees++
	ctx, root, dir := c.Context(), c.clients[0], fmt.Sprint("/", c.trees)
	attrs := func(mode fs.FileMode, user unixmode.User) ark.Attributes {
		return ark.Attributes{Mode: &mode, UID: &user.UID, GID: &owner.GID}
	}
	modes := map[string]fs.FileMode{
		"": 0o755, "/drop": 0o777, "/own": l.top, "/own/empty": l.subdir, "/own/sub": l.subdir,
		"/own/sub/" + secret: 0o777,
	}
	for _, name := range slices.Sorted(maps.Keys(modes)) {
		c.must(root.Mknod(ctx, dir+name, ark.Node{Type: fs.ModeDir, Attributes: attrs(modes[name], owner)}))
	}
	removed := dir + "/own/sub/" + secret + "/removed"
	files := map[string]ark.Attributes{dir + "/own/file": attrs(l.file, owner), removed: attrs(0o666, rival)}
	for name, a := range files {
		_, err := root.PutWith(ctx, name, strings.NewReader(secret), a)
		c.must(err)
	}
	c.must(root.Remove(ctx, removed), root.Symlink(ctx, "file", dir+"/own/link"),
		root.Setxattr(ctx, dir+"/own/file", "user.note", []byte(secret), ark.XattrAny))
	_, err := root.Snapshots().Create(ctx, dir+"/own", dir+"/old")
	c.must(err)
	if c.holder == 0 {
		c.hold(dir + "/own/sub/" + secret)
	}
	return dir
}

func (c *cluster) hold(dir string) {
	ctx, root := c.Context(), c.clients[0]
	_, err := root.Quotas().Set(ctx, dir, ark.Limits{Files: new(int64(100))})
	c.must(err)
	_, err = root.Snapshots().Create(ctx, dir, "/snapshot")
	c.must(err, root.Caches().Set(ctx, ark.Cache{Path: dir, MaxBytes: 1 << 30}, false))
	f, err := root.Create(ctx, dir+"/held", 0o666)
	c.must(err)
	c.Cleanup(func() { f.Close() })
	c.must(f.Lock(ctx, ark.Lock{}))
	all, err := root.Sessions().All(ctx)
	c.must(err)
	c.holder = all[slices.IndexFunc(all, func(s ark.Session) bool { return s.Locks > 0 })].ID
}

// describe returns all that a caller could change at or below a directory.
func (c *cluster) describe(dir string) string {
	var text strings.Builder
	ctx, root := c.Context(), c.clients[0]
	c.must(fs.WalkDir(root.FS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil {
			info, _ := entry.Info() // it has come with the listing
			fmt.Fprintln(&text, name, info.Mode(), info.Size(), info.ModTime(), info.Sys())
		}
		return err
	}))
	note, err := root.Getxattr(ctx, dir+"/own/file", "user.note")
	quotas, quotaErr := root.Quotas().Of(ctx, dir+"/own/empty")
	removals, _, trashErr := root.Trash().Removals(ctx, ark.TrashFilter{Path: dir})
	caches, cacheErr := root.Caches().Of(ctx, dir+"/own/empty")
	c.must(quotaErr, trashErr, cacheErr)
	fmt.Fprintln(&text, note, err, quotas, caches)
	for _, r := range removals {
		fmt.Fprintln(&text, r.ID, r.Files)
	}
	return text.String()
}

// visitor is a user in front of a planted directory.
type visitor struct {
	*ark.Client
	ctx     context.Context
	t       *testing.T
	cluster *cluster
	user    unixmode.User

	dir, own, file, sub, empty, link, fresh, drop string // fresh and drop are free, in "own" and in "drop"
}

func (c *cluster) visit(t *testing.T, user unixmode.User, dir string) *visitor {
	own := dir + "/own"
	return &visitor{
		c.clients[user.UID], t.Context(), t, c, user,
		dir, own, own + "/file", own + "/sub", own + "/empty", own + "/link", own + "/fresh", dir + "/drop/taken",
	}
}

// expand splits a text into words, in which @ is the planted directory.
func (v *visitor) expand(text string) []string {
	return strings.Fields(strings.NewReplacer("@", v.dir, "HOLDER", fmt.Sprint(v.cluster.holder)).Replace(text))
}

func (v *visitor) command(line string) (any, error) {
	args := append(v.expand(line)[1:], "--servers", v.cluster.servers[0])
	if files := v.cluster.certOf(v.user); files != nil {
		args = append(args, "--tls-cert", files.CertFile, "--tls-ca", files.CAFile)
	}
	var out strings.Builder
	cmd := arkcmd.NewCommand()
	cmd.SetArgs(args)
	cmd.SetIn(strings.NewReader("new"))
	cmd.SetOut(&out)
	cmd.SetErr(&out)
	cmd.SilenceUsage = true
	err := cmd.ExecuteContext(access.Claim(v.ctx, v.user))
	return out.String(), err
}
