// Package collections tests the code that the guide to collections shows.
package collections
