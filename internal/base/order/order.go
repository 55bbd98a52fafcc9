// Package order sorts and edits lists. Package slices is a little faster, but adds up to 20 kB to every program for each type of element.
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

// Insert inserts an element at an index.
func Insert[T any](list []T, i int, x T) []T {
	list = append(list, x)
	copy(list[i+1:], list[i:])
	list[i] = x
	return list
}

// Drop removes the elements for which a function is true, and zeroes the rest of the list.
func Drop[T any](list []T, drop func(T) bool) []T {
	n := 0
	for i := range list {
		if !drop(list[i]) {
			list[n] = list[i]
			n++
		}
	}
	clear(list[n:])
	return list[:n]
}
