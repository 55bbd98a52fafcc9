// Package queries tests the examples of the manual's page on queries.
package queries
