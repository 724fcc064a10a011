// Package lists converts slices item by item.
package lists

import "strings"

// Map returns what f makes of each item, in order. The result is never nil, so that its JSON is a list.
func Map[T, R any](items []T, f func(T) R) []R {
	all := make([]R, len(items))
	for i, item := range items {
		all[i] = f(item)
	}
	return all
}

// Join returns the texts of the items, with a separator between them.
func Join[T any](items []T, separator string, text func(T) string) string {
	return strings.Join(Map(items, text), separator)
}
