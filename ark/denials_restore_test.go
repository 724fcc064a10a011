package ark_test

import (
	"bytes"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/ark/storage/chunkstore"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/certs/certtest"
	"gopherwood/internal/platform/vfs"
)

// giveRole replaces a certificate by one with a role.
func (c *securedCluster) giveRole(name string, role wire.Role) {
	subject := pkix.Name{CommonName: name, OrganizationalUnit: []string{wire.RolePrefix + role.String()}}
	c.pairs[name] = c.ca.Issue(c, certtest.Leaf{Subject: subject.ToRDNSequence()})
	c.pairs[name].File(c, c.dir, name+".pem")
}

// restoreAfter backs up the metadata, calls change, stops all servers, and restores the backup on server 1.
func (c *securedCluster) restoreAfter(change func()) {
	var backup bytes.Buffer
	_, err := c.Servers[0].Master().Replica().Backup(c.Context(), &backup)
	c.must(err)
	change()
	time.Sleep(time.Second)
	c.stopAll()
	for _, config := range c.Configs {
		c.addDisk(config.ID, "metadata")
	}
	dir := c.Configs[0].Dir
	restore := offline.RestoreConfig{Dir: dir + "/" + server.MasterDirName, ServerID: 1, Logger: c.Configs[0].Logger}
	restore.FS = c.disks[dir]
	_, err = offline.Restore(restore, &backup)
	c.must(err)
}

func (c *securedCluster) replaceAccessFile(index int, text string) {
	dir := c.Configs[index].Disks[0]
	c.must(vfs.WriteFile(c.disks[dir], dir+"/"+chunkstore.AccessFile, []byte(text)))
}

func (c *securedCluster) wantDenied(want ...string) {
	c.Helper()
	all, err := c.client.Admin().Denials(c.Context())
	c.must(err)
	var names []string
	for _, d := range all {
		names = append(names, d.Name)
	}
	if !slices.Equal(names, want) {
		c.Errorf("%q are denied, want %q", names, want)
	}
}

func TestAccessSettingsSurviveARestore(t *testing.T) {
	withSecuredCluster(t, func(c *securedCluster) {
		c.stopAll()
		for _, config := range c.Configs {
			c.giveRole(fmt.Sprint(config.ID), wire.RoleServer)
		}
		c.giveRole("admin", wire.RoleAdmin)
		c.startAll()
		clients := make(map[string]*ark.Client)
		for _, name := range []string{"denied", "forgiven", "roleless"} {
			clients[name] = c.dialAs(name, time.Time{})
		}
		c.giveRole("denied", wire.RoleWriter)
		c.giveRole("forgiven", wire.RoleWriter)
		c.must(c.deny("forgiven"))
		c.restoreAfter(func() {
			c.must(c.deny("denied"))
			c.must(c.client.Admin().CancelDenial(c.Context(), ark.DenialOf(c.pairs["forgiven"].Cert).Key))
			_, err := c.client.Admin().Configure(c.Context(), ark.Change{Roles: new(true)})
			c.must(err)
		})
		foreign := `{"format": 1, "file_system": 7, "denied": [{"key": "%s", "name": "foreign", "at_ms": %d}]}`
		c.replaceAccessFile(0, fmt.Sprintf(foreign, ark.DenialOf(c.pairs["forgiven"].Cert).Key, int64(1)<<60))
		c.replaceAccessFile(1, "corrupt")

		started := make(chan struct{})
		go func() {
			defer close(started)
			c.startAll()
		}()
		for done := false; !done; {
			select {
			case <-started:
				done = true
			case <-time.After(time.Millisecond):
			}
			for _, name := range []string{"denied", "roleless"} {
				if _, err := clients[name].Stat(c.Context(), "/"); err == nil {
					c.Errorf("%s has been served", name)
				}
			}
		}
		c.awaitHealthy()
		c.wantDenied("denied")
		c.must(reads(clients["forgiven"]))
		for _, name := range []string{"denied", "roleless"} {
			if err := reads(clients[name]); !errors.Is(err, os.ErrPermission) {
				c.Errorf("%s: %v", name, err)
			}
		}
	})
}

func TestDenialOnALateDiskIsMerged(t *testing.T) {
	withSecuredCluster(t, func(c *securedCluster) {
		c.issue("before", c.ca, time.Time{})
		c.issue("after", c.ca, time.Time{})
		c.restoreAfter(func() { c.must(c.deny("before")) })
		c.replaceAccessFile(0, "")
		c.replaceAccessFile(1, "")
		c.Start(0, 1)
		config := ark.Config{Servers: c.Addrs(), Dial: c.network.DialSlow, TLS: c.tls}
		var err error
		c.client, err = ark.Dial(c.Context(), config)
		c.must(err)
		c.must(c.deny("after"))
		c.wantDenied("after")
		c.Start(2)
		c.awaitHealthy()
		c.wantDenied("before", "after")
	})
}
