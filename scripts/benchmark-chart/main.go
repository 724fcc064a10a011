// Benchmark-chart draws docs/img/benchmarks.svg from the results table in docs/reference/benchmarks.md. Run it in the
// repository's root, or use `make docs`.
package main

import (
	"fmt"
	"os"
)

const (
	pagePath  = "docs/reference/benchmarks.md"
	chartPath = "docs/img/benchmarks.svg"
)

func main() {
	svg, err := generate(pagePath)
	if err == nil {
		err = os.WriteFile(chartPath, []byte(svg), 0o644)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "benchmark-chart:", err)
		os.Exit(1)
	}
}

// generate returns the chart for a Markdown file.
func generate(path string) (svg string, err error) {
	page, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	results, err := parse(string(page))
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return draw(results), nil
}
