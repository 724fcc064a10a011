package config

import (
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/coord/zoocfg"
)

// zooKeeperKey is a line of testdata/zookeeper-3.9.5.keys, which says what its columns are.
type zooKeeperKey struct{ name, kind, there, here string }

func zooKeeperKeys(t *testing.T) (keys []zooKeeperKey) {
	t.Helper()
	text, err := os.ReadFile("../zoocfg/testdata/zookeeper-3.9.5.keys")
	if err != nil {
		t.Fatal(err)
	}
	columns := regexp.MustCompile(`^(\S+) +(\S+) +(.+?) {2,}(\S.*)$`)
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		m := columns.FindStringSubmatch(strings.TrimSpace(line))
		if m == nil {
			t.Fatalf("no columns in %q", line)
		}
		keys = append(keys, zooKeeperKey{m[1], m[2], m[3], m[4]})
	}
	if len(keys) < 200 {
		t.Fatalf("only %d keys", len(keys))
	}
	return keys
}

// TestEveryKey: every key of ZooKeeper has a meaning here, or a reason why it has none, and not both.
func TestEveryKey(t *testing.T) {
	known := zooKeeperKeys(t)
	for _, key := range known {
		c := New()
		honoured := c.byKey[key.name] != nil
		ignored := slices.ContainsFunc(zoocfg.IgnoredKeys(), func(p zoocfg.Property) bool { return p.Key == key.name })
		shown := key.name == "initLimit" // and nothing else
		if honoured == (key.here == "-") && !shown {
			t.Errorf("%s: the table says %q; honoured: %v", key.name, key.here, honoured)
		}
		if honoured && ignored && !shown {
			t.Errorf("%s has a row in the table and is still in meaningless", key.name)
		}
		if bad := c.set(key.name, key.name, "\x00"); bad == "" && len(c.Unknown) > 0 {
			t.Errorf("%s is unknown", key.name)
		}
	}
}

// said is what a file with one line says: the fields that it sets, "ends" if the server doesn't start, and "warns".
func said(line string) string {
	c := New()
	for l := range strings.SplitSeq(line, "\n") {
		key, value, _ := strings.Cut(l, "=")
		if c.setLine(zoocfg.Property{Key: key, Value: value}) != nil || c.TLS.ClientError != nil || c.TLS.PeerError != nil {
			return "ends"
		}
	}
	return describe(c)
}

func describe(c *Config) string {
	all := fields(reflect.ValueOf(*c))
	if len(c.Warnings) > 0 {
		all = append(all, "warns")
	}
	return strings.Join(all, " ")
}

func fields(v reflect.Value) (all []string) {
	for i := range v.NumField() {
		switch f, name := v.Field(i), v.Type().Field(i).Name; {
		case !v.Type().Field(i).IsExported() || f.IsZero() || name == "Warnings":
		case v.Type().Field(i).Anonymous:
			all = append(all, fields(f)...)
		case f.Kind() == reflect.Struct:
			for _, inner := range fields(f) {
				all = append(all, name+"."+inner)
			}
		default:
			all = append(all, fmt.Sprintf("%s=%v", name, f))
		}
	}
	return all
}

// TestHowKeysAreRead: a value that can't be read does what it does in ZooKeeper, for each key that means something here.
func TestHowKeysAreRead(t *testing.T) {
	for _, key := range zooKeeperKeys(t) {
		if key.here == "-" {
			continue
		}
		as := func(value string) string { return said(key.name + "=" + value) }
		odd, want := "maybe", ""
		switch key.kind {
		case "file-int", "file-bool", "double!":
			want = "ends"
		case "int", "long", "int!":
			want = "warns"
		case "bool", "true":
			want = strings.TrimSpace(as("false") + " warns")
		case "not-false":
			want = strings.TrimSpace(as("true") + " warns")
		case "yes":
			want = strings.TrimSpace(as("no") + " warns")
		default:
			continue
		}
		if s := New().lookup(key.name); (s.Protects || s.LimitsLoad) && key.kind != "true" && key.kind != "yes" {
			want = "ends" // unlike ZooKeeper; the exceptions fall back to their stricter value
		}
		if got := as(odd); got != want {
			t.Errorf("%s=%s (%s): %q, want %q", key.name, odd, key.kind, got, want)
		}
	}
}

func TestWhy(t *testing.T) {
	for key, want := range map[string]string{
		"preAllocSize":        "preAllocSize is ignored: the Raft log manages its own segments, with direct I/O and batched syncs",
		"quorum.auth.no.such": "quorum.auth.no.such is not supported and is ignored",
	} {
		c := New()
		why, _ := zoocfg.Why(key)
		if bad := c.set(key, key, "1"); bad != "" || !slices.Equal(c.Ignored, []string{key}) || why != want {
			t.Errorf("%s: %q, %q, %q", key, bad, c.Ignored, why)
		}
	}
}

// TestTable: each key and each flag has one row, which describes it and can hold its default.
func TestTable(t *testing.T) {
	c, seen := New(), map[string]bool{}
	for _, s := range c.Settings() {
		names := strings.Fields(s.Key)
		if s.Flag != "" {
			names = append(names, "--"+s.Flag)
		} else if s.Initial != nil || s.InFile != nil {
			t.Errorf("%s has an initial value, but no flag", s.Key)
		}
		for _, name := range names {
			if seen[name] || s.Help == "" && !zoocfg.IsMeaningless(name) {
				t.Errorf("%s has two rows, or no help", name)
			}
			seen[name] = true
		}
	}
	if err := c.Resolve(func(string) bool { return false }, func(string) string { return "" }); err != nil {
		t.Error(err)
	}
}
