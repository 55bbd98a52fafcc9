// Package collections tests the code and the rules of the guide to collections.
package collections
