package main

import (
	"crypto/sha256"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// revision identifies the sources: a commit, COMMIT+DIGEST for a modified tree, or none+DIGEST without git.
type revision string

func currentRevision() (revision, error) {
	commit, err := git("rev-parse", "--short=8", "HEAD")
	if err != nil {
		files, err := sourceFiles()
		return revision("none+" + digest("", files)), err
	}
	changes, err := git("diff", "--binary", "--no-ext-diff", "HEAD", "--")
	if err != nil {
		return "", err
	}
	untracked, err := git("ls-files", "-z", "--others", "--exclude-standard")
	if files := slices.DeleteFunc(strings.Split(untracked, "\x00"), isOutput); changes != "" || len(files) > 0 {
		commit += "+" + digest(changes, files)
	}
	return revision(commit), err
}

func (r revision) isCommit() bool { return !strings.Contains(string(r), "+") }

// firstSeed differs between commits, and is the same for every run at one commit.
func (r revision) firstSeed() uint64 {
	commit, _, _ := strings.Cut(string(r), "+")
	return (1 + uint64(crc32.ChecksumIEEE([]byte(commit)))%100_000) * 10_000
}

// git runs git on the working directory's own repository, and not on one that an archive was unpacked into.
func git(args ...string) (string, error) {
	out, err := exec.Command("git", append([]string{"--git-dir=.git"}, args...)...).Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w", args[0], err)
	}
	return strings.TrimSpace(string(out)), nil
}

func sourceFiles() (files []string, err error) {
	err = filepath.WalkDir(".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && slices.Contains([]string{".cache", ".git", "dist", "gopherwood-data"}, name) {
			return filepath.SkipDir
		}
		if entry.Type().IsRegular() && !isOutput(name) {
			files = append(files, name)
		}
		return nil
	})
	return files, err
}

// isOutput reports whether a file that git does not track is saved output, as from make ci | tee ci.log.
func isOutput(name string) bool {
	return !strings.Contains(name, "/") && !slices.Contains([]string{"Makefile", "VERSION"}, name) &&
		slices.Contains([]string{"", ".log", ".out", ".err", ".txt"}, filepath.Ext(name))
}

func digest(changes string, files []string) string {
	sum := sha256.New()
	fmt.Fprint(sum, changes)
	for _, name := range files {
		content, _ := os.ReadFile(name) // a file that cannot be read counts by its name
		fmt.Fprintf(sum, "%q %x", name, sha256.Sum256(content))
	}
	return fmt.Sprintf("%x", sum.Sum(nil)[:4])
}
