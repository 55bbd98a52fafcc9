// Package order sorts lists whose speed does not matter. Package slices is faster, but adds some 20 kB to every program for each type of element.
package order

import "sort"

// By sorts a list, and keeps the order of equal elements.
func By[T any](list []T, compare func(a, b T) int) {
	sort.SliceStable(list, func(i, j int) bool { return compare(list[i], list[j]) < 0 })
}

// Distinct sorts a list in which no two elements are equal. On a long list it is faster than By.
func Distinct[T any](list []T, compare func(a, b T) int) {
	sort.Slice(list, func(i, j int) bool { return compare(list[i], list[j]) < 0 })
}
