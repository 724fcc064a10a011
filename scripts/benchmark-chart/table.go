package main

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// The headers that identify the results table.
const cpuColumn, throughputColumn = "CPU time", "Throughput"

// result is a row of the table. Both ratios say how many times better than ZooKeeper Gopherwood is.
type result struct {
	workload        string
	cpu, throughput ratio
}

type ratio struct {
	text  string // as in the table, which decides the precision
	value float64
}

// parse reads the first table that has both columns.
func parse(page string) (results []result, err error) {
	lines := strings.Split(page, "\n")
	at := slices.IndexFunc(lines, func(line string) bool {
		return slices.Contains(cells(line), cpuColumn) && slices.Contains(cells(line), throughputColumn)
	})
	if at < 0 {
		return nil, fmt.Errorf("no table with the columns %q and %q", cpuColumn, throughputColumn)
	}
	header := cells(lines[at])
	for i := at + 2; i < len(lines) && cells(lines[i]) != nil; i++ {
		row := cells(lines[i])
		if len(row) != len(header) {
			return nil, fmt.Errorf("line %d: %d cells, want %d", i+1, len(row), len(header))
		}
		r := result{workload: strings.ReplaceAll(row[0], "`", "")}
		if r.cpu, err = parseRatio(row[slices.Index(header, cpuColumn)]); err == nil {
			r.throughput, err = parseRatio(row[slices.Index(header, throughputColumn)])
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
		results = append(results, r)
	}
	if len(results) == 0 {
		return nil, fmt.Errorf("line %d: the table has no rows", at+1)
	}
	return results, nil
}

// cells splits a row of a table. It returns nil for any other line.
func cells(line string) (row []string) {
	if line = strings.TrimSpace(line); !strings.HasPrefix(line, "|") {
		return nil
	}
	for cell := range strings.SplitSeq(strings.TrimSuffix(line[1:], "|"), "|") {
		row = append(row, strings.TrimSpace(cell))
	}
	return row
}

func parseRatio(cell string) (ratio, error) {
	text := strings.TrimSuffix(cell, "×")
	value, err := strconv.ParseFloat(text, 64)
	if err != nil || !(value > 0) || math.IsInf(value, 0) {
		return ratio{}, fmt.Errorf("%q is not a positive ratio such as 4.5×", cell)
	}
	return ratio{text, value}, nil
}
