package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/common/wire/wiretest"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/ark/pki"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

// lowestRoles lists every request and every command, by the lowest role that may send it.
var lowestRoles = map[wire.Role]string{
	wire.RoleReader: `KindQuery KindLookups KindCommand KindWatch KindStatus KindStatFS KindTrash KindQuotas KindClients
		KindLeases KindObserve KindRead KindReads
		OpOpenSession OpKeepAlive OpUpdateOpenFiles OpCloseSession OpSetLock OpUpdateLeases`,
	wire.RoleWriter: `KindRenew KindWrite KindTrim
		OpMkdir OpCreate OpCreateTemp OpLinkTemp OpOpen OpExtend OpClose OpRemove OpRename OpMknod OpLink OpSetAttr OpCreateAt OpLinkAt OpUnlinkAt
		OpRenameAt OpSync OpReserveAppend OpTruncate OpFinishTruncate OpRecoverLength OpSetXattr OpRemoveXattr OpDiscardUnsynced OpWriteInline
		OpBatch OpRestore OpClaimMapped OpBeginCopy OpContinueCopy OpUnshare OpSetCache`,
	wire.RoleAdmin: `KindCheck KindManage OpSetQuota OpDropTrash OpEvict`,
	wire.RoleServer: `KindHeartbeat KindRelay KindCopy KindForward KindPurge KindList KindFetch KindRelease KindIdentify
		KindBackup
		OpRegisterServer`,
	nobody: `OpDeferredCreate OpDeferredUnlink OpRelease
		OpBootstrap OpCreateTables OpUpdateChain OpReserveTime OpPurgeDir OpDeleteInodes OpUpgrade OpNewEpoch OpSetWatermarks OpRecordWritten
		OpRecordOrphans OpAdoptOrphans OpExtendLeases OpUpdateChains OpConfigure OpAddTables OpMarkForGC OpInvalidateCaches OpBeginMove
		OpFinishMove OpRecall OpRevoke OpNameDirs OpCount OpRecordCheck OpStripe OpRevokeLeases OpEvictFiles`,
}

// nobody may send a command by itself: it is part of a batch, or a metadata server proposes it.
const nobody = wire.RoleServer + 1

func lowestRole(t *testing.T, name string) wire.Role {
	for role, names := range lowestRoles {
		for one := range strings.FieldsSeq(names) {
			if one == name {
				return role
			}
		}
	}
	t.Fatalf("wire.%s needs a row in lowestRoles, and in the table of docs/ark/security.md if it is a new kind of access", name)
	return 0
}

// secured starts a server with TLS, and returns a link for each role.
func secured(t *testing.T) map[wire.Role]*wire.Link {
	dir, log, network, disk := t.TempDir(), slog.New(slog.DiscardHandler), &socktest.SlowNetwork{}, vfstest.NewMem(1)
	subjects := []pki.Subject{{Name: "r", Role: wire.RoleReader}, {Name: "w", Role: wire.RoleWriter}, {Name: "a", Role: wire.RoleAdmin}, {Name: "127.0.0.1", Role: wire.RoleServer}}
	files, err := pki.Ensure(dir, subjects)
	if err != nil {
		t.Fatal(err)
	}
	disk.SetCapacity(1 << 30)
	s, err := Open(Config{
		ID: 1, Dir: "/s", Masters: map[uint16]string{1: "127.0.0.1:7400"}, Logger: log, TLS: &replica.TLSFiles{CertFile: files[4].Path, CAFile: files[0].Path},
		Env: Env{FS: func(string) vfs.FS { return disk }, Listen: network.Listen, Dial: network.Dial, ChainsPerDisk: 1},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	if err := s.Join(t.Context()); err != nil {
		t.Fatal(err)
	}
	for len(s.Cluster().Tables) == 0 {
		_, changed := s.router.Cluster()
		<-changed
	}
	if info, err := os.Stat(filepath.Join(dir, pki.CAKeyFile)); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the CA's key: %v, %v", info, err)
	}
	links := make(map[wire.Role]*wire.Link)
	for i, subject := range subjects {
		source, err := wire.Certs(files[1+i].Path, "", files[0].Path, log)
		if err != nil {
			t.Fatal(err)
		}
		links[subject.Role] = wire.NewLink("127.0.0.1:7400", &wire.Dialer{TLS: source, Dial: network.Dial})
		t.Cleanup(source.Close)
		t.Cleanup(links[subject.Role].Close)
	}
	return links
}

func send(ctx context.Context, l *wire.Link, c *wire.Command) (*wire.Result, error) {
	d := &wire.Result{}
	_, err := l.Call(ctx, wire.KindCommand, c, nil, d, nil)
	return d, err
}

// TestEveryRequestByRole sends each with each role. They are malformed, so that one that is allowed fails for another reason.
func TestEveryRequestByRole(t *testing.T) {
	kinds, ops := wiretest.Constants(t, "../common/wire", "Kind"), wiretest.Constants(t, "../common/wire", "Op")
	virtualtime.Test(t, func(t *testing.T) {
		for role, link := range secured(t) {
			check := func(name string, err error) {
				refusal, _ := errors.AsType[*wire.Refusal](err)
				need := lowestRole(t, name)
				unsupported := refusal != nil && refusal.Code == wire.Unknown && strings.Contains(refusal.Text, "not support")
				if need == nobody && !unsupported && !errors.Is(err, wire.ErrForbidden) || need < nobody && (unsupported || errors.Is(err, wire.ErrForbidden) != (role < need)) {
					t.Errorf("%s, which needs the role %d, from a %s: %v", name, need, role, err)
				}
			}
			for number, name := range kinds {
				if strings.HasPrefix(name, "Kind") {
					_, err := link.Call(t.Context(), wire.Kind(number), "malformed", nil, nil, nil)
					check(name, err)
				}
			}
			for number, name := range ops {
				_, err := send(t.Context(), link, &wire.Command{Op: wire.Op(number), Session: 1, Length: -1})
				check(name, err)
			}
		}
	})
}

func TestReaderStaysInItsOwnSession(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		links := secured(t)
		must := func(role wire.Role, c *wire.Command) *wire.Result {
			d, err := send(t.Context(), links[role], c)
			if err != nil {
				t.Fatal(role, c, err)
			}
			return d
		}
		writer := must(wire.RoleWriter, &wire.Command{Op: wire.OpOpenSession, Client: &wire.ClientInfo{}}).Session
		reader := must(wire.RoleReader, &wire.Command{Op: wire.OpOpenSession, Client: &wire.ClientInfo{}}).Session
		must(wire.RoleReader, &wire.Command{Op: wire.OpCloseSession, Session: writer, Seq: 9})
		if d := must(wire.RoleWriter, &wire.Command{Op: wire.OpKeepAlive, Session: writer, Seq: 1}); d.NoSession || d.Text != "" {
			t.Errorf("after a reader has tried to close the writer's session: %+v", d)
		}
		for mode, want := range map[namespace.LockMode]error{namespace.Shared: nil, namespace.Exclusive: wire.ErrForbidden} {
			lock := &wire.Command{Op: wire.OpSetLock, Level: 3, Session: reader, Seq: uint64(mode), Inode: namespace.Root, Lock: &namespace.Lock{End: math.MaxInt64, Mode: mode}}
			if _, err := send(t.Context(), links[wire.RoleReader], lock); !errors.Is(err, want) {
				t.Error(fmt.Sprint("a reader's lock of mode ", mode), err)
			}
		}
	})
}
