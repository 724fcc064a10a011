package ark_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"testing"

	"gopherwood/ark"
	"gopherwood/internal/ark/client/unixmode"
)

func TestValuesOfAllSizes(t *testing.T) {
	t.Parallel()
	f := start(t, 1)
	c, ctx := f.dial(), t.Context()
	var puts, gets []ark.Value
	for i, n := range []int{0, 1, 64 << 10, 4<<20 + 1, 16 << 20, 17<<20 + 3} {
		puts = append(puts, ark.Value{Name: fmt.Sprint("/", n), Data: some(i, n)})
		gets = append(gets, ark.Value{Name: puts[i].Name, Data: make([]byte, n+i%2)})
	}
	f.must(c.PutValues(ctx, puts))
	f.must(c.GetValues(ctx, gets))
	for i, v := range gets {
		if !v.Found || v.Err != nil || !bytes.Equal(v.Data[:v.N], puts[i].Data) {
			t.Errorf("%s: found %v, %d bytes, %v", v.Name, v.Found, v.N, v.Err)
		}
	}
}

func TestValuesHaveOutcomesOfTheirOwn(t *testing.T) {
	t.Parallel()
	inMemory(t, 1, func(t *testing.T, m *memoryCluster) {
		c := m.patientClient()
		m.must(c.Mkdir(m.ctx, "/dir", 0o755))
		puts := []ark.Value{{Name: "/none/f"}, {Name: "/f", Data: []byte("value")}, {Name: "/empty"}}
		m.fails(c.PutValues(m.ctx, puts), fs.ErrNotExist)
		m.must(errors.Join(puts[1].Err, puts[2].Err))

		stale := errors.New("from an earlier call")
		gets := []ark.Value{
			{Name: "/miss", Data: make([]byte, 9), Found: true, N: 9, Err: stale}, {Name: "/f/below"},
			{Name: "/f", Data: []byte("....")}, {Name: "/f", Data: []byte(".......")}, {Name: "/empty", Err: stale},
		}
		m.fails(c.GetValues(m.ctx, gets), io.ErrShortBuffer)
		for i, want := range []ark.Value{{}, {}, {N: 5, Err: io.ErrShortBuffer}, {Found: true, N: 5}, {Found: true}} {
			if v := gets[i]; v.Found != want.Found || v.N != want.N || !errors.Is(v.Err, want.Err) {
				t.Errorf("value %d: %+v", i, v)
			}
		}
		if string(gets[3].Data) != "value.." {
			t.Errorf("a longer buffer has %q", gets[3].Data)
		}
		if err := c.GetValues(m.ctx, []ark.Value{{Name: "/dir"}}); err == nil {
			t.Error("a directory is a value")
		}
		found, err := c.HasValues(m.ctx, []string{"/f", "/miss", "/dir", "/none/f", "/empty"})
		if err != nil || !slices.Equal(found, []bool{true, false, false, false, true}) {
			t.Error(found, err)
		}
		m.must(errors.Join(c.PutValues(m.ctx, nil), c.GetValues(m.ctx, nil)))
	})
}

func TestFailuresAreNotMisses(t *testing.T) {
	t.Parallel()
	inMemory(t, 1, func(t *testing.T, m *memoryCluster) {
		c, link := m.client()
		m.plant(c, "/private/f")
		m.must(c.Chmod(m.ctx, "/private", 0o700))
		fail := func(c *ark.Client) (errs [2]error) {
			errs[0] = c.GetValues(m.ctx, []ark.Value{{Name: "/private/f", Data: make([]byte, 100)}})
			_, errs[1] = c.HasValues(m.ctx, []string{"/private/f"})
			return errs
		}
		for _, err := range fail(m.clientOf(unixmode.User{UID: 54321})) {
			m.fails(err, fs.ErrPermission)
		}
		link.losesRequests.Store(true)
		if errs := fail(c); errs[0] == nil || errs[1] == nil {
			t.Errorf("without servers: %v", errs)
		}
	})
}
