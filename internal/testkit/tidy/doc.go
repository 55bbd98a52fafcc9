// Package tidy imports the packages in the folders that go.mod ignores. Otherwise go mod tidy would drop the modules
// that only they and their tests need. No build has the tag of these imports.
package tidy
