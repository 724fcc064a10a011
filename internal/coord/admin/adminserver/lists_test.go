package adminserver

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"reflect"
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

func TestByPath(t *testing.T) {
	got := byPath(map[int64][]string{7: {"/a", "/b", "/d"}, -1: {"/b", "/c/*", "/c/*"}, 3: {"/b", "/d"}})
	want := []watchedPath{
		{"/a", []int64{7}}, {"/b", []int64{-1, 3, 7}}, {"/c/*", []int64{-1, -1}}, {"/d", []int64{3, 7}},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// An answer whose members are in the order of their names is, byte for byte, what encoding/json makes of a map.
func TestAnswerIsIndentedJSON(t *testing.T) {
	var c call
	c.put("a", object{{"/<&>\u2028\"", &[]int64{1, 2}}, {"/\xff", []int64(nil)}})
	c.put("b", object{})
	c.put("c", map[int64][]string{2: {}, 10: {"/x"}})
	got := httptest.NewRecorder()
	c.answer(nil, got, "test")
	want, err := json.MarshalIndent(map[string]any{
		"a":       map[string][]int64{"/<&>\u2028\"": {1, 2}, "/\xff": nil},
		"b":       map[string]any{},
		"c":       map[int64][]string{2: {}, 10: {"/x"}},
		"command": "test",
		"error":   nil,
	}, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	if got.Body.String() != string(want)+"\n" {
		t.Errorf("got %s, want %s", got.Body, want)
	}
}
