// Package transactions tests the examples of the manual's page on transactions.
package transactions
