//go:build !linux

package tables

import "os"

func freeLast(f *os.File) File { return f }
