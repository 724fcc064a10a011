// Benchmark-chart draws the charts in docs/img from the tables in docs/reference/benchmarks.md. Run it in the
// repository's root, or use `make docs`.
package main

import (
	"fmt"
	"os"
)

const pagePath = "docs/reference/benchmarks.md"

func main() {
	charts, err := generate(pagePath)
	for path, svg := range charts {
		if err == nil {
			err = os.WriteFile(path, []byte(svg), 0o644)
		}
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "benchmark-chart:", err)
		os.Exit(1)
	}
}

// generate returns the charts for a Markdown file, by their paths.
func generate(path string) (map[string]string, error) {
	page, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	results, err := parse(string(page))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	links, err := drawLinks(string(page))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return map[string]string{"docs/img/benchmarks.svg": draw(results), "docs/img/ark-links.svg": links}, nil
}
