package shell

import (
	"maps"
	"slices"
	"strings"

	"gopherwood/client/recipe"
	"gopherwood/internal/platform/cliutil"
)

// recipeNames are the values of --names that select one recipe.
var recipeNames = map[string]recipe.Names{
	"curator-mutex":     recipe.CuratorMutexNames,
	"curator-selector":  recipe.CuratorMutexNames,
	"curator-latch":     recipe.CuratorLatchNames,
	"curator-rw":        recipe.CuratorReadWriteNames,
	"curator-semaphore": recipe.CuratorSemaphoreNames,
	"kazoo-semaphore":   recipe.KazooSemaphoreNames,
}

const namesHelp = `Apache Curator and kazoo clients can share the same path. By default the znodes are named like the existing
ones. If such a client may arrive later, name its recipe with --names: curator-mutex (InterProcessMutex),
curator-selector (LeaderSelector), curator-latch (LeaderLatch), curator-rw (InterProcessReadWriteLock),
kazoo (Lock, ReadLock, WriteLock, Election), and for lock also curator-semaphore and kazoo-semaphore. If a
client arrives whose recipe cannot see the holder, the command is stopped.`

// parseNames reads the value of --names.
func parseNames(text string) (recipe.Names, error) {
	switch text {
	case "":
		return recipe.AnyNames, nil
	case "curator":
		return recipe.CuratorNames, nil
	case "kazoo":
		return recipe.KazooNames, nil
	}
	names, ok := recipeNames[text]
	if !ok {
		single := strings.Join(slices.Sorted(maps.Keys(recipeNames)), ", ")
		return 0, ownError(cliutil.Usagef("--names %q is unknown; use curator, kazoo, or one of %s", text, single))
	}
	return names, nil
}
