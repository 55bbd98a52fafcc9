// Package failures tests what a program learns of a call or a step that fails, alone and on three members.
package failures
