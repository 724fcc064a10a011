package zoocfg

import (
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// zooKeeperKey is a line of testdata/zookeeper-3.9.5.keys, which says what its columns are.
type zooKeeperKey struct{ name, kind, there, here string }

func zooKeeperKeys(t *testing.T) (keys []zooKeeperKey) {
	t.Helper()
	text, err := os.ReadFile("testdata/zookeeper-3.9.5.keys")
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
		_, honoured := keyOf(key.name)
		honoured = honoured || key.name == "superUser"
		shown := key.name == "initLimit" // and nothing else
		if honoured == (key.here == "-") && !shown {
			t.Errorf("%s: the table says %q; honoured: %v", key.name, key.here, honoured)
		}
		if honoured && (meaningless[key.name] != "" || pending[key.name]) && !shown {
			t.Errorf("%s has a meaning in keys and is still in meaningless or pending", key.name)
		}
		if meaningless[key.name] != "" && pending[key.name] {
			t.Errorf("%s is in meaningless and in pending", key.name)
		}
		c := &Config{}
		if bad := c.set(property{1, key.name, "\x00"}, false); bad == "" && len(c.Unknown) > 0 {
			t.Errorf("%s is unknown", key.name)
		}
	}
	isKnown := func(name string) bool {
		return slices.ContainsFunc(known, func(k zooKeeperKey) bool { return k.name == name })
	}
	for key := range meaningless {
		if !isKnown(key) {
			t.Errorf("%s is in meaningless, but it is no key of ZooKeeper", key)
		}
	}
	for key := range pending {
		if !isKnown(key) {
			t.Errorf("%s is in pending, but it is no key of ZooKeeper", key)
		}
	}
	for key := range fileKeys {
		if !isKnown(key) {
			t.Errorf("%s is in fileKeys, but it is no key of ZooKeeper", key)
		}
	}
}

// said is what a file with one line says: the fields that it sets, "ends" if the server doesn't start, and "warns".
func said(line string) string {
	c := &Config{}
	for _, p := range properties(line) {
		if bad := c.set(p, false); bad != "" {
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
		if (protects(key.name) || loadLimits[key.name]) && key.kind != "true" && key.kind != "yes" {
			want = "ends" // unlike ZooKeeper; the exceptions fall back to their stricter value
		}
		if got := as(odd); got != want {
			t.Errorf("%s=%s (%s): %q, want %q", key.name, odd, key.kind, got, want)
		}
	}
}

func TestWhy(t *testing.T) {
	for key, want := range map[string]string{
		"preAllocSize":        "preAllocSize is ignored: " + whyDisk,
		"quorum.auth.no.such": "quorum.auth.no.such is not supported and is ignored",
	} {
		c := &Config{}
		why, _ := Why(key)
		if bad := c.set(property{1, key, "1"}, false); bad != "" || !slices.Equal(c.Ignored, []string{key}) || why != want {
			t.Errorf("%s: %q, %q, %q", key, bad, c.Ignored, why)
		}
	}
}

func TestUnsupportedKeysWarn(t *testing.T) {
	for _, key := range []string{"db.autocreate", "multiAddress.enabled", "observerMasterPort", "oraclePath"} {
		if why, warns := Why(key); !warns {
			t.Error(why)
		}
	}
}
