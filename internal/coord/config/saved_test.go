package config

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"gopherwood/internal/coord/zoocfg"
	"gopherwood/internal/platform/textfile/texttest"
)

// TestFilesAsPeopleSaveThem reads the same ensemble out of files as editors of Windows and others leave them.
func TestFilesAsPeopleSaveThem(t *testing.T) {
	load := func(t *testing.T, save func(string) string) *Config {
		t.Chdir(t.TempDir())
		for name, text := range map[string]string{
			"zoo.cfg":         "clientPort=2281\n# Größe\ntickTime=500\ndataDir=.\ndynamicConfigFile=zoo.cfg.dynamic\n",
			"zoo.cfg.dynamic": "server.3=c:2888:3888;2181\nserver.4=d:2888:3888;2181\n",
			"myid":            "3\n",
		} {
			if err := os.WriteFile(name, []byte(save(text)), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		c, err := Load("zoo.cfg")
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	want := load(t, func(text string) string { return text })
	if want.Clients.Plain.Port != 2281 || want.ZooCfg.MyID != 3 || len(want.ZooCfg.Servers) != 2 {
		t.Fatalf("the clean files give %+v", want)
	}
	for name := range texttest.Saved("") {
		t.Run(name, func(t *testing.T) {
			got := load(t, func(text string) string { return texttest.Saved(text)[name] })
			if d := cmp.Diff(want, got, onlyValues); d != "" {
				t.Error(d)
			}
		})
	}
	for name, save := range map[string]func(string) string{
		"blanks at the ends":              func(text string) string { return strings.ReplaceAll(text, "\n", " \t\n") },
		"a comment in a legacy code page": func(text string) string { return strings.ReplaceAll(text, "ö", "\xf6") },
	} {
		t.Run(name, func(t *testing.T) {
			if d := cmp.Diff(want, load(t, save), onlyValues); d != "" {
				t.Error(d)
			}
		})
	}
}

func TestLegacyCodePage(t *testing.T) {
	file := write(t, "clientPort=2181\ndataDir=/gr\xf6\xdfe\n")
	_, err := Load(file)
	var bad *zoocfg.Error
	if !errors.As(err, &bad) || bad.Line != 2 || !strings.Contains(bad.Text, "UTF-8") {
		t.Errorf("%v; want an error that names line 2 and UTF-8", err)
	}
}
