package ark_test

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/admin"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/certs/certtest"
)

// securedCluster has a certificate for each server and client, in files that a test may replace.
type securedCluster struct {
	*slowCluster
	dir   string
	ca    *certtest.Authority
	pairs map[string]*certtest.Pair
}

func withSecuredCluster(t *testing.T, test func(*securedCluster)) {
	withSlowCluster(t, "tls", 1, func(slow *slowCluster) {
		c := &securedCluster{slow, slow.TempDir(), certtest.NewAuthority(slow, "ca"), map[string]*certtest.Pair{}}
		for i := range c.Configs {
			files := c.issue(fmt.Sprint(i+1), c.ca, time.Time{})
			c.Configs[i].TLS = &replica.TLSFiles{CertFile: files.CertFile, CAFile: files.CAFile}
		}
		c.tls = c.issue("admin", c.ca, time.Time{})
		c.startAll()
		c.awaitHealthy()
		c.writeAndRead()
		test(c)
	})
}

// issue writes or replaces a certificate. Its owner trusts the first CA unless it has a file for that.
func (c *securedCluster) issue(name string, ca *certtest.Authority, notAfter time.Time) *ark.TLS {
	c.pairs[name] = ca.Issue(c, certtest.Leaf{Name: name, NotAfter: notAfter})
	files := &ark.TLS{CertFile: filepath.Join(c.dir, name+".pem"), CAFile: filepath.Join(c.dir, name+".ca")}
	c.must(os.Rename(c.pairs[name].File(c, c.dir, "new.pem"), files.CertFile))
	if _, err := os.Stat(files.CAFile); err != nil {
		c.trust(name, c.ca)
	}
	return files
}

func (c *securedCluster) trust(name string, cas ...*certtest.Authority) {
	var all []byte
	for _, ca := range cas {
		one, err := os.ReadFile(ca.File(c, c.dir, "one.ca"))
		c.must(err)
		all = append(all, one...)
	}
	c.must(os.Rename(certtest.Write(c, filepath.Join(c.dir, "new.ca"), all), filepath.Join(c.dir, name+".ca")))
}

func (c *securedCluster) dialAs(name string, notAfter time.Time) *ark.Client {
	config := ark.Config{
		Servers: c.Addrs(), Dial: c.network.DialSlow, TLS: c.issue(name, c.ca, notAfter), Timeout: 5 * time.Second,
	}
	client, err := ark.Dial(c.Context(), config)
	c.must(err)
	c.Cleanup(func() { client.Close() })
	c.must(client.WriteFile(c.Context(), "/"+name, []byte(name)))
	return client
}

func (c *securedCluster) deny(name string) error {
	return c.client.Admin().Deny(c.Context(), ark.DenialOf(c.pairs[name].Cert))
}

func (c *securedCluster) awaitFinding(text string) {
	c.Helper()
	awaitStatus(c, c.client, "a finding has "+text, func(s *ark.Status) bool {
		return slices.ContainsFunc(admin.Examine(s), func(f admin.Finding) bool {
			return strings.Contains(f.What, text)
		})
	})
}

func reads(client *ark.Client) error {
	_, err := client.ReadFile(context.Background(), "/0")
	return err
}

func TestDeniedClient(t *testing.T) {
	withSecuredCluster(t, func(c *securedCluster) {
		alice := c.dialAs("alice", time.Time{})
		open, err := alice.Open(c.Context(), "/1")
		c.must(err)
		c.must(c.client.Admin().CheckDenial(c.Context(), ark.DenialOf(c.pairs["alice"].Cert)))
		time.Sleep(100 * time.Millisecond)
		c.must(reads(alice))
		c.must(c.deny("alice"))
		time.Sleep(100 * time.Millisecond)
		_, err = open.ReadAt(make([]byte, 10), 0)
		if !errors.Is(err, os.ErrPermission) || !errors.Is(reads(alice), os.ErrPermission) {
			c.Errorf("an open file: %v; by name: %v", err, reads(alice))
		}
		c.stopAll()
		c.startAll()
		if all, err := c.client.Admin().Denials(c.Context()); err != nil || len(all) != 1 || all[0].Name != "alice" ||
			reads(alice) == nil {
			c.Errorf("after a restart: %+v, %v", all, err)
		}
		denied := ark.DenialOf(c.pairs["alice"].Cert)
		c.issue("alice", c.ca, time.Time{})
		time.Sleep(3 * time.Second)
		c.must(reads(alice))
		c.must(c.client.Admin().CancelDenial(c.Context(), denied.Key))
		if all, err := c.client.Admin().Denials(c.Context()); err != nil || len(all) != 0 {
			c.Errorf("%+v, %v", all, err)
		}
	})
}

func TestDenialKeepsTheQuorum(t *testing.T) {
	withSecuredCluster(t, func(c *securedCluster) {
		s, err := c.client.Status(c.Context())
		c.must(err)
		c.must(c.deny(fmt.Sprint(s.Leader)))
		awaitStatus(c, c.client, "it is cut off", func(now *ark.Status) bool {
			return now.Leader != s.Leader && now.MetadataServers[s.Leader-1].Silent &&
				now.Servers[s.Leader-1].Serving == 0
		})
		for name, why := range map[string]string{fmt.Sprint(s.Leader%3 + 1): "no quorum", "admin": "of this command"} {
			if refused, ok := errors.AsType[*ark.RefusedError](c.deny(name)); !ok ||
				!strings.Contains(refused.Reason, why) {
				c.Errorf("%s: %v", name, refused)
			}
		}
		c.writeAndRead()
		c.issue(fmt.Sprint(s.Leader), c.ca, time.Time{})
		c.awaitHealthy()
	})
}

func TestReplacedCA(t *testing.T) {
	withSecuredCluster(t, func(c *securedCluster) {
		alice, next := c.dialAs("alice", time.Time{}), certtest.NewAuthority(c, "next")
		names := []string{"1", "2", "3", "admin"}
		each := func(step func(name string)) {
			for _, name := range names {
				step(name)
			}
			time.Sleep(10 * time.Second)
			c.writeAndRead()
		}
		for _, name := range names[:3] { // too early: the servers still have certificates of the old one
			c.trust(name, next)
		}
		c.awaitFinding("server 2: it keeps its previous certificates")
		c.must(reads(alice))
		c.trust("alice", c.ca, next)
		each(func(name string) { c.trust(name, c.ca, next) })
		each(func(name string) { c.issue(name, next, time.Time{}) })
		c.must(reads(alice))
		each(func(name string) { c.trust(name, next) })
		if reads(alice) == nil {
			c.Error("the old certificate still reads")
		}
		awaitStatus(c, c.client, "it is healthy", func(s *ark.Status) bool { return len(admin.Examine(s)) == 0 })
	})
}

func TestExpiryCutsNothingOff(t *testing.T) {
	withSecuredCluster(t, func(c *securedCluster) {
		alice := c.dialAs("alice", time.Now().Add(5*time.Second))
		time.Sleep(10 * time.Second)
		for _, name := range []string{"1", "2", "3"} { // a reload checks all connections
			c.trust(name, c.ca, certtest.NewAuthority(c, "other"))
		}
		time.Sleep(3 * time.Second)
		c.must(alice.Mkdir(c.Context(), "/dir", 0o755))
		c.awaitFinding("CN=alice")
	})
}

func TestDenialNoticesAServerThatHasJustDied(t *testing.T) {
	withSecuredCluster(t, func(c *securedCluster) {
		s, err := c.client.Status(c.Context())
		c.must(err)
		dead := s.Leader%3 + 1
		c.Stop(int(dead) - 1)
		if err := c.deny(fmt.Sprint(dead%3 + 1)); err == nil || !strings.Contains(err.Error(), "no quorum") {
			c.Error(err)
		}
		c.writeAndRead()
	})
}

func TestUnsuitableCertificateIsNotLoaded(t *testing.T) {
	withSecuredCluster(t, func(c *securedCluster) {
		reader := pkix.Name{CommonName: "r", OrganizationalUnit: []string{wire.RolePrefix + "reader"}}
		c.issue("bob", c.ca, time.Time{})
		c.must(c.deny("bob"))
		for why, pair := range map[string]*certtest.Pair{
			"is not valid for": c.ca.Issue(c, certtest.Leaf{Name: "other", Hosts: []string{"other.invalid"}}),
			"has the role":     c.ca.Issue(c, certtest.Leaf{Subject: reader.ToRDNSequence()}),
			"has expired":      c.ca.Issue(c, certtest.Leaf{Name: "old", NotAfter: time.Now().Add(-time.Minute)}),
			"has been denied":  c.pairs["bob"],
		} {
			for _, config := range c.Configs {
				c.must(os.Rename(pair.File(c, c.dir, "new.pem"), config.TLS.CertFile))
			}
			c.awaitFinding(why)
			c.must(reads(c.dialAs("alice", time.Time{})))
		}
		certtest.Write(c, c.Configs[1].TLS.CertFile, []byte("junk"))
		c.awaitFinding("2.pem")
	})
}

func TestLastTwoStepsOfReplacingACAInTheWrongOrder(t *testing.T) {
	withSecuredCluster(t, func(c *securedCluster) {
		next, servers := certtest.NewAuthority(c, "next"), []string{"1", "2", "3"}
		for _, name := range append(servers, "admin") {
			c.trust(name, c.ca, next)
		}
		time.Sleep(3 * time.Second)
		c.issue("admin", next, time.Time{})
		for _, name := range servers {
			c.trust(name, next)
		}
		c.awaitFinding("it keeps its previous certificates")
		for _, name := range servers {
			c.issue(name, next, time.Time{})
		}
		awaitStatus(c, c.client, "it is healthy", func(s *ark.Status) bool { return len(admin.Examine(s)) == 0 })
		c.writeAndRead()
	})
}

func TestDenialWithoutEffectIsRefused(t *testing.T) {
	withSecuredCluster(t, func(c *securedCluster) {
		next, middle := certtest.NewAuthority(c, "next"), certtest.NewAuthority(c, "middle")
		der, err := x509.CreateCertificate(rand.Reader, middle.Cert, c.ca.Cert, &middle.Key.PublicKey, c.ca.Key)
		c.must(err)
		middle.Cert, err = x509.ParseCertificate(der)
		c.must(err)
		issue := func(ca *certtest.Authority, l certtest.Leaf) ark.Denial { return ark.DenialOf(ca.Issue(c, l).Cert) }
		rotated, below := issue(next, certtest.Leaf{Name: "new"}), middle.Issue(c, certtest.Leaf{Name: "below"}).Cert
		for _, one := range []struct {
			denial ark.Denial
			why    string
		}{
			{rotated, "unknown authority"},
			{ark.DenialOf(below), "intermediate"},
			{issue(c.ca, certtest.Leaf{NotAfter: time.Now().Add(-time.Minute)}), "expired"},
			{ark.DenialOf(middle.Cert), "is a CA"},
			{ark.Denial{Key: ark.DenialOf(c.ca.Cert).Key}, "is a CA"},
		} {
			refused, ok := errors.AsType[*ark.RefusedError](c.client.Admin().Deny(c.Context(), one.denial))
			if !ok || !strings.Contains(refused.Reason, one.why) {
				c.Errorf("%v, want %q", refused, one.why)
			}
		}
		c.wantDenied()

		c.dialAs("connected", time.Now().Add(5*time.Second))
		for _, name := range []string{"1", "2", "3"} {
			c.trust(name, c.ca, next)
		}
		time.Sleep(10 * time.Second)
		for _, d := range []ark.Denial{
			rotated, ark.DenialOfChain(below, middle.Cert), ark.DenialOf(c.pairs["connected"].Cert),
			issue(c.ca, certtest.Leaf{Name: "future", NotBefore: time.Now().Add(time.Hour)}),
		} {
			c.must(c.client.Admin().Deny(c.Context(), d))
		}
	})
}
