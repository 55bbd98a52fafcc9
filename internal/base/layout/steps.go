package layout

// Steps says which stored states the migrations of a program convert. The zero value stands for
// those of all older versions.
type Steps struct {
	Known bool // false with a function that may convert any version
	Reach int  // states of this version and of newer ones need no step
}
