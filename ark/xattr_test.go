package ark_test

import (
	"io/fs"
	"slices"
	"testing"

	"gopherwood/ark"
	"gopherwood/internal/ark/metadata/namespace"
)

func TestXattrs(t *testing.T) {
	inMemory(t, 1, func(t *testing.T, m *memoryCluster) {
		a, b := m.twoClients()
		ctx, large := m.ctx, some(1, namespace.MaxXattrValue+1)
		m.must(a.WriteFile(ctx, "/f", nil))
		m.fails(a.Setxattr(ctx, "/f", "user.b", nil, ark.XattrReplace), ark.ErrNoAttribute)
		m.must(a.Setxattr(ctx, "/f", "user.b", []byte("old"), ark.XattrCreate))
		m.fails(a.Setxattr(ctx, "/f", "user.b", nil, ark.XattrCreate), fs.ErrExist)
		m.must(a.Setxattr(ctx, "/f", "user.b", large[1:], ark.XattrReplace))
		m.must(a.Setxattr(ctx, "/f", "user.a", nil, ark.XattrAny))
		m.must(a.Setxattr(ctx, "/", "user.c", nil, ark.XattrAny))
		m.fails(a.Setxattr(ctx, "/f", "user.b", large, ark.XattrAny), namespace.TooLarge)
		m.fails(a.Setxattr(ctx, "/f", "user.b", nil, ark.XattrReplace+1), fs.ErrInvalid)
		m.fails(a.Setxattr(ctx, "/none", "user.b", nil, ark.XattrAny), fs.ErrNotExist)

		m.must(a.Rename(ctx, "/f", "/g"))
		if names, err := b.Listxattr(ctx, "/g"); err != nil || !slices.Equal(names, []string{"user.a", "user.b"}) {
			t.Errorf("%q, %v", names, err)
		}
		for name, want := range map[string][]byte{"user.a": nil, "user.b": large[1:]} {
			if got, err := b.Getxattr(ctx, "/g", name); err != nil || !slices.Equal(got, want) {
				t.Errorf("%s has %d bytes, %v", name, len(got), err)
			}
			m.must(b.Removexattr(ctx, "/g", name))
			m.fails(b.Removexattr(ctx, "/g", name), ark.ErrNoAttribute)
			_, err := a.Getxattr(ctx, "/g", name)
			m.fails(err, ark.ErrNoAttribute)
		}
		_, err := a.Getxattr(ctx, "/g", "")
		m.fails(err, namespace.Invalid)
	})
}
