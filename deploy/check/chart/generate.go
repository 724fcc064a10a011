package chart

import (
	"os"
	"path/filepath"

	"gopherwood/deploy/check/board"
)

// Generated has a function that writes each generated file, by its path in the directory of the charts.
func Generated(charts string) map[string]func(file string) error {
	return map[string]func(string) error{
		"gopherwood/files/gopherwood.json": board.Gopherwood.Write,
		"ark/files/ark.json":               board.Ark.Write,
		// A library chart would need "helm dependency build", and Helm warns of a symbolic link.
		"ark/templates/_common.tpl": func(file string) error {
			text, err := os.ReadFile(filepath.Join(charts, "gopherwood/templates/_common.tpl"))
			if err != nil {
				return err
			}
			return os.WriteFile(file, text, 0o644)
		},
	}
}
