// Package buckets counts the requests that apps make to a bucket with a delay, in virtual time.
package buckets
