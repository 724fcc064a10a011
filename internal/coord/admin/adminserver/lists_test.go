package adminserver

import (
	"fmt"
	"strings"
	"testing"

	"gopherwood/internal/coord/server"
	"gopherwood/zk"
)

func TestListingsAreBoundedInBytes(t *testing.T) {
	const pathBytes = 32_000
	r := newRig(t, 1, func(_ *server.Config, c *Config) { c.FourLetterWords = []string{"*"} })
	m := r.members[0]
	c := r.client(m)
	parent := "/" + strings.Repeat("p", pathBytes)
	r.create(c, parent, "", zk.ModePersistent)
	created := 0
	for _, nodes := range []int{maxListedBytes/pathBytes - 1, 2 * maxListedBytes / pathBytes} {
		for ; created < nodes; created++ {
			path := fmt.Sprintf("%s/%d", parent, created)
			r.create(c, path, "", zk.ModeEphemeral)
			r.watch(c, path)
		}
		for _, word := range []string{"dump", "wchc", "wchp"} {
			for notice, got := range map[string]string{
				"The listing is truncated": r.word(m, word),
				`"truncated": true`:        m.get("/commands/" + word),
			} {
				if len(got) < maxListedBytes-2*pathBytes || len(got) > maxListedBytes+2*pathBytes {
					t.Errorf("%s of %d paths has %d bytes", word, nodes, len(got))
				}
				if want := nodes*pathBytes > maxListedBytes; strings.Contains(got, notice) != want {
					t.Errorf("%s of %d paths: the presence of %q is not %v", word, nodes, notice, want)
				}
			}
		}
	}
}

func TestListingsAreBoundedInPaths(t *testing.T) {
	var bound listBound
	admitted := 1
	for bound.add("/") {
		admitted++
	}
	if admitted != maxListed || !bound.isReached() {
		t.Errorf("%d paths were admitted; truncated: %v", admitted, bound.isReached())
	}
}
