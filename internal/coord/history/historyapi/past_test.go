package historyapi

import (
	"strings"
	"testing"

	"gopherwood/client"
	"gopherwood/zk"
)

// TestPastACLs plays the life of some znodes, and then checks which of their values and names each reader gets. A step
// is "USER OPERATION PATH ARGUMENT...", where an ACL is a list of logins, "world", or "public" for reading only.
func TestPastACLs(t *testing.T) {
	const old, next, eve, fake = "shop:autumn", "shop:winter", "eve:x", "shop:invented"
	for name, c := range map[string]struct {
		steps []string
		path  string
		sees  map[string]string // of v1, v2, v3 and name
	}{
		"restricted and deleted": {
			[]string{old + " create /a v1 world", old + " acl /a " + old, old + " delete /a", eve + " create /a v2 world"},
			"/a", map[string]string{old: "v1 v2", eve: "v2"},
		},
		"restricted, deleted, and once more": {
			[]string{old + " create /a v1 world", old + " delete /a", old + " create /a v2 world", old + " acl /a " + old,
				old + " delete /a"},
			"/a", map[string]string{old: "v1 v2", eve: ""},
		},
		"replaced by another team's znode, and by one with a new password": {
			[]string{eve + " create /a v1 " + eve, eve + " delete /a", old + " create /a v2 " + old, old + " delete /a",
				next + " create /a v3 " + next},
			"/a", map[string]string{eve: "v1", old: "", next: "v3"},
		},
		"made public": {
			[]string{old + " create /a v1 " + old, old + " set /a v2", old + " acl /a world"},
			"/a", map[string]string{old: "v1 v2", eve: "v2", fake: "v2"},
		},
		"made public, and claimed under the owner's name": {
			[]string{old + " create /a v1 " + old, old + " set /a v2", old + " acl /a world " + old,
				fake + " acl /a world " + old + " " + fake},
			"/a", map[string]string{old: "v1 v2", fake: "v2"},
		},
		"shared with another team": {
			[]string{old + " create /a v1 " + old, old + " set /a v2", old + " acl /a " + old + " " + eve},
			"/a", map[string]string{old: "v1 v2", eve: "v2"},
		},
		"rotated twice, once in two steps": {
			[]string{old + " create /a v1 " + old, old + " set /a v2", old + " acl /a " + old + " shop:between",
				old + " acl /a shop:between", "shop:between acl /a " + next, next + " set /a v3"},
			"/a", map[string]string{next: "v1 v2 v3", old: "", "shop:between": "", fake: ""},
		},
		"rotated after a deletion": {
			[]string{old + " create /a v1 " + old, old + " create /a/name v2 " + old, old + " delete /a/name",
				old + " acl /a " + next},
			"/a", map[string]string{next: "v1 v2 name", old: ""},
		},
		"rotated and deleted": {
			[]string{old + " create /a v1 " + old, old + " set /a v2", old + " acl /a " + next, next + " delete /a"},
			"/a", map[string]string{next: "v1 v2", old: ""},
		},
		"an open child of a closed parent, both deleted": {
			[]string{old + " create /a v1 " + old, old + " create /a/name v2 world", old + " set /a/name v3",
				old + " delete /a/name", old + " delete /a"},
			"/", map[string]string{old: "v1 v2 v3 name", eve: ""},
		},
		"a parent that was made public": {
			[]string{old + " create /a v1 " + old, old + " create /a/name v2 world", old + " set /a/name v3",
				old + " delete /a/name", old + " acl /a public " + old},
			"/", map[string]string{old: "v1 v2 v3 name", eve: "v1"},
		},
		"a team's znode below a parent that it never could read": {
			[]string{super + " create /a v1 " + super, super + " create /a/b v2 " + old, super + " delete /a/b"},
			"/a/b", map[string]string{old: "v2", eve: ""},
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, options{})
			for _, step := range c.steps {
				r.play(strings.Fields(step))
				r.get("?path=/&recursive=1") // the server's knowledge of the ACLs grows step by step
			}
			for reader, want := range c.sees {
				body := r.get("?recursive=1&path="+c.path, as(reader)).Body.String()
				for _, secret := range []string{"v1", "v2", "v3", "name"} {
					if got := strings.Contains(body, secret+`"`); got != strings.Contains(want, secret) {
						t.Errorf("%s sees %s: %v", reader, secret, got)
					}
				}
			}
		})
	}
}

func (r *rig) play(step []string) {
	r.t.Helper()
	c, ctx, path := r.client(step[0]), r.t.Context(), step[2]
	aclOf := func(names []string) (acl []zk.ACL) {
		for _, name := range names {
			switch name {
			case "world":
				acl = append(acl, zk.OpenACL()...)
			case "public":
				acl = append(acl, zk.ACL{Perms: zk.PermRead, ID: zk.WorldAnyone})
			default:
				acl = append(acl, only(name))
			}
		}
		return acl
	}
	switch step[1] {
	case "create":
		r.Create(c, path, step[3], zk.ModePersistent, aclOf(step[4:])...)
	case "set":
		r.must(c.Set(ctx, path, []byte(step[3]), client.AnyVersion))
	case "acl":
		r.must(c.SetACL(ctx, path, aclOf(step[3:]), client.AnyVersion))
	case "delete":
		r.must(nil, c.Delete(ctx, path, client.AnyVersion))
	}
}
