package e2e

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/test/poll"
)

// TestLeakedSecretIsRemoved follows "Remove a leaked secret" of docs/operations/history.md, and searches all files.
func TestLeakedSecretIsRemoved(t *testing.T) {
	needGopherwood(t)
	t.Run("all servers run", func(t *testing.T) {
		l := newLeak(t)
		l.withdraw()
		load := startGoLoad(t, l.Ensemble) // only now: it would have recycled the segments that hold the secret
		noError(t, l.purge())
		load.verifyKept(l.Servers)
		l.finish()
	})
	t.Run("a server is missed at first", func(t *testing.T) {
		l := newLeak(t)
		missed := l.Servers[2]
		makeLeader(t, l.Servers, l.Servers[0])
		missed.Kill() // it learns of the overwrite only after the others have purged it
		l.withdraw()
		if l.purge() == nil {
			t.Error("the purge has succeeded without a server")
		}
		if _, err := clusterCommand(t, l.Servers[:1], "snapshot", "--purge"); err == nil || !strings.Contains(err.Error(), "server 3 was not purged") {
			t.Errorf("a purge of the logs without server 3: %v", err)
		}
		noError(t, missed.Start())
		poll.NoError(t, "the repeated purge", l.purge)
		l.finish()
	})
}

// leak is an ensemble with an archiver and a backup, whose files of every kind hold a secret.
type leak struct {
	*incident
	conn     *zk.Conn
	archiver *archiverProcess
	secrets  [2]string // the value has both; compression hides the second from a plain search
	value    []byte
	kept     []byte // of /kept
}

func newLeak(t *testing.T) *leak {
	e := ensemble.Start(t, ensemble.Options{Target: target(), Servers: 3, Config: []string{goLoadConfig, "autopurge.snapRetainCount=3", "audit.enable=true"}})
	l := &leak{incident: &incident{Ensemble: e, t: t, book: readRunbook(t), dir: t.TempDir()}, secrets: [2]string{rand.Text(), rand.Text() + rand.Text()}}
	hidden := l.secrets[1]
	l.value = fmt.Appendf(nil, "%s %s %s %s", l.secrets[0], hidden[len(hidden)/2:], hidden[:len(hidden)/2], hidden)
	l.conn = goConnect(t, l.Servers[0].Addr(), nil)
	l.create("/overwritten", l.value)
	l.archiver = l.startArchiver()
	l.archiver.await("last_backup_timestamp_seconds", 1)
	l.kept = bytes.Repeat([]byte("kept"), 150<<10) // more than the first segment of the log, which becomes a spare
	l.create("/kept", l.kept)
	l.create("/deleted", l.value)
	l.do(stepBackup, l.Servers[0])
	poll.NoError(t, "the secret is in every kind of file", func() error {
		if _, err := clusterCommand(t, l.Servers, "snapshot"); err != nil {
			return err
		}
		return l.isEverywhere()
	})
	return l
}

func (l *leak) create(path string, data []byte) {
	l.t.Helper()
	_, err := l.conn.Create(path, data, 0, zk.WorldACL(zk.PermAll))
	noError(l.t, err)
}

// isEverywhere proves that the search can read each kind of file.
func (l *leak) isEverywhere() error {
	places := []string{filepath.Join(l.dir, "backup.gw"), filepath.Join(l.dir, "archive", "*.backup"), filepath.Join(l.dir, "archive", "*.changes")}
	for _, s := range l.Servers {
		for _, files := range []string{"history/*.seg", "log/*.log", "log/*.spare", "log/*.snap"} {
			places = append(places, filepath.Join(s.DataDir(), files))
		}
	}
	for _, secret := range l.secrets {
		found := l.search(secret)
		for _, place := range places {
			if !slices.ContainsFunc(found, func(file string) bool { ok, _ := filepath.Match(place, file); return ok }) {
				return fmt.Errorf("it is not in %s, only in %q", place, found)
			}
		}
	}
	return nil
}

// withdraw is steps 1 and 2.
func (l *leak) withdraw() {
	_, err := l.conn.Set("/overwritten", []byte("revoked"), -1)
	noError(l.t, errors.Join(err, l.conn.Delete("/deleted", -1), l.archiver.end(syscall.SIGTERM)))
}

var purgeBlock = regexp.MustCompile("(?s)\n## Remove a leaked secret\n.*?```sh\n(.*?)```")

// purge is step 3.
func (l *leak) purge() error {
	const page, example = "../docs/operations/history.md", "a:8080,b:8080,c:8080"
	text, err := os.ReadFile(page)
	noError(l.t, err)
	m := purgeBlock.FindStringSubmatch(string(text))
	if m == nil || !strings.Contains(m[1], example) {
		l.t.Fatalf("%s has no commands for %s that remove a leaked secret", page, example)
	}
	cmd := l.shell(l.Servers[0], strings.ReplaceAll(m[1], example, adminAddrs(l.Servers...)))
	cmd.Env = append(cmd.Env, "GOPHERWOOD_SERVER="+l.Connect())
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s%w\n%s", m[1], err, out)
	}
	return nil
}

// finish is steps 4 and 5. It then checks that the secret is gone for good, and that nothing else is.
func (l *leak) finish() {
	t, old := l.t, l.dir
	l.dir = t.TempDir()
	l.archiver = l.startArchiver()
	l.archiver.await("last_backup_timestamp_seconds", 1)
	l.do(stepBackup, l.Servers[0])
	l.do(stepVerifyBackup, l.Servers[0])
	l.archiver.await("last_success_timestamp_seconds", float64(time.Now().UnixMilli())/1000)
	shows(t, "the verification", l.do(stepVerifyArchive, l.Servers[0]), "intact")
	noError(t, errors.Join(l.archiver.end(syscall.SIGTERM), os.RemoveAll(old)))
	l.isNowhere("while the servers run")

	noError(t, l.Servers[0].Terminate()) // it writes the history that it has in memory; the others replay their logs
	l.KillAll()
	noError(t, l.StartAll())
	for _, s := range l.Servers {
		l.hasTheOtherData(s)
	}
	equal(t, l.Ensemble)
	_, err := clusterCommand(t, l.Servers, "snapshot") // it syncs the history
	noError(t, err)
	l.isNowhere("after a restart")
}

func (l *leak) hasTheOtherData(s *ensemble.Server) {
	conn := goConnect(l.t, s.Addr(), nil)
	defer conn.Close()
	for path, want := range map[string][]byte{"/kept": l.kept, "/overwritten": []byte("revoked")} {
		if data, _, err := conn.Get(path); err != nil || !bytes.Equal(data, want) {
			l.t.Errorf("server %d: %s is %.20q, %v", s.ID, path, data, err)
		}
	}
}

func (l *leak) isNowhere(when string) {
	l.t.Helper()
	for _, secret := range l.secrets {
		if found := l.search(secret); found != nil {
			l.t.Errorf("%s, the secret is in %q", when, found)
		}
	}
}

// search returns the files that hold the secret, of the operator and of the servers, whose output is among them.
func (l *leak) search(secret string) (found []string) {
	dirs := []string{l.dir}
	for _, s := range l.Servers {
		dirs = append(dirs, s.Dir)
	}
	holds := func(data []byte) bool { return bytes.Contains(data, []byte(secret)) }
	for _, dir := range dirs {
		noError(l.t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			var data []byte
			if err == nil && entry.Type().IsRegular() {
				data, err = os.ReadFile(path)
			}
			if errors.Is(err, fs.ErrNotExist) { // a running server has removed it
				return nil
			}
			if holds(data) || holds(unpackZstd(l.t, data)) || holds(unpackJournal(data)) {
				found = append(found, path)
			}
			return err
		}))
	}
	return found
}

// unpackZstd decompresses the frames at any offset, as they are in snapshots, backups and archives.
func unpackZstd(t *testing.T, data []byte) []byte {
	const magic = "\x28\xb5\x2f\xfd"
	decoder, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1))
	noError(t, err)
	defer decoder.Close()
	var out bytes.Buffer
	for {
		i := bytes.Index(data, []byte(magic))
		if i < 0 {
			return out.Bytes()
		}
		noError(t, decoder.Reset(bytes.NewReader(data[i:])))
		_, _ = io.Copy(&out, decoder) // it fails at whatever follows the frame
		data = data[i+len(magic):]
	}
}

// unpackJournal decompresses the records and values of history (docs/format/history.md). It finds the blocks by their
// checksums at any offset, so also those that no index names.
func unpackJournal(file []byte) (out []byte) {
	const fixedHeader, placeSize = 80, 44
	if !bytes.HasPrefix(file, []byte("GWHISTRY")) {
		return nil
	}
	table := crc32.MakeTable(crc32.Castagnoli)
	matches := func(data []byte, offset, length, checksum int64) bool {
		return offset+length <= int64(len(data)) && int64(crc32.Checksum(data[offset:offset+length], table)) == checksum
	}
	unpack := func(data []byte, offset, stored, length, checksum int64) {
		if stored < length && matches(data, offset, stored, checksum) {
			plain, _ := s2.Decode(nil, data[offset:offset+stored]) // its checksum is right
			out = append(out, plain...)
		}
	}
	for data := file; len(data) >= fixedHeader; data = data[1:] {
		field := func(offset int64) int64 { return int64(binary.LittleEndian.Uint32(data[offset:])) }
		words, values := field(8)&0xffff, field(8)>>16
		filterEnd := fixedHeader + 16*field(4) + 8*words
		header := filterEnd + min(values, 1)*4 + values*placeSize
		if !matches(data, 4, header-4, field(0)) {
			continue
		}
		payload := header
		if values > 0 {
			payload += field(filterEnd)
		}
		unpack(data, payload, field(16), field(12), field(20))
		for place := header - values*placeSize; place < header; place += placeSize {
			unpack(file, field(place+24), field(place+36), field(place+32), field(place+40))
		}
	}
	return out
}
