package lockstate

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

// FuzzRead: whatever the nodes are called, each place is in the queue once, somebody holds, and the order in which
// they come doesn't matter. Names are separated by slashes, which none can have.
func FuzzRead(f *testing.F) {
	f.Add("a-lock-0000000001/b-lock--2147483648/c__lock__2147483647/notes")
	f.Add("_c_a-__READ__0000000001/_c_b-__WRIT__0000000001/_c_c-__READ__0000000002")
	f.Add("72057594037927937-core_node3-n_0000000001/x-1-0000000001/zlock#a#-000000001/sh0000000001/\xff-lease-0000000000")
	f.Fuzz(func(t *testing.T, names string) {
		var nodes []Node
		places := 0
		for i, name := range strings.Split(names, "/") {
			if slices.ContainsFunc(nodes, func(n Node) bool { return n.Name == name }) {
				continue
			}
			nodes = append(nodes, Node{name, int64(i % 3), int64(i)})
			if IsPlace(name) {
				places++
			}
			Office("/" + name)
		}
		q, ok := Read(nodes)
		if ok != (places > 0) || len(q.Holders)+len(q.Waiting) != places || ok && len(q.Holders) == 0 {
			t.Fatalf("%d places: %+v", places, q)
		}
		for _, s := range q.Problems {
			if !utf8.ValidString(s) {
				t.Errorf("%q", s)
			}
		}
		slices.Reverse(nodes)
		if again, _ := Read(nodes); !reflect.DeepEqual(again, q) {
			t.Errorf("%+v the other way round is %+v", q, again)
		}
	})
}
