// Package inputs tests that no input loses events or results in silence. Its tests share one type of app, since the
// compiler builds the engine again for each.
package inputs
