package main

import (
	"encoding/xml"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestChartIsCurrent(t *testing.T) {
	t.Chdir("../..")
	charts, err := generate(pagePath)
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range charts {
		if got, err := os.ReadFile(path); err != nil || string(got) != want {
			t.Errorf("%s does not match the table in %s; run `make docs` (read error: %v)", path, pagePath, err)
		}
	}
}

const header = "| Workload | Throughput | p99 | CPU time |\n|---|---|---|---|\n"

func TestBarsAreProportional(t *testing.T) {
	results, err := parse("| other | Throughput |\n|---|---|\n| x | y |\n\n" + header + "| `get` <1 KB | 5.0× | – | 10 |\n| set | 0.5 | – | 2× |\n\nText.\n")
	if err != nil {
		t.Fatal(err)
	}
	var svg struct {
		Rects []struct {
			Width float64 `xml:"width,attr"`
		} `xml:"rect"`
		Texts []string `xml:"text"`
	}
	if err := xml.Unmarshal([]byte(draw(results)), &svg); err != nil {
		t.Fatal(err)
	}
	var bars []float64
	for _, r := range svg.Rects[1:] { // after the background
		bars = append(bars, r.Width/longestBar)
	}
	if want := []float64{1, 0.5, 0.2, 0.05}; !slices.Equal(bars, want) {
		t.Errorf("bars %v, want %v", bars, want)
	}
	if want := []string{"get <1 KB", "10×", "5.0×", "set", "2×", "0.5×"}; !slices.Equal(svg.Texts[:len(want)], want) {
		t.Errorf("labels %q, want %q first", svg.Texts, want)
	}
}

func TestBadTables(t *testing.T) {
	for page, want := range map[string]string{
		"CPU time and Throughput\n":          "no table",
		header:                               "no rows",
		header + "| set | 1 | 2 |\n":         "line 3: 3 cells",
		header + "| set | 1 | 2 | 46 µs |\n": `line 3: "46 µs"`,
		header + "| set | 0 | 2 | 3 |\n":     "positive",
		header + "| set | NaN | 2 | 3 |\n":   "positive",
	} {
		if _, err := parse(page); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", page, err, want)
		}
	}
}
