package disk

import "golang.org/x/sys/windows"

// freeRoom returns how many bytes a directory can still take, or 0 if that is not known.
func freeRoom(dir string) uint64 {
	name, err := windows.UTF16PtrFromString(dir)
	if err != nil {
		return 0
	}
	var free uint64
	if windows.GetDiskFreeSpaceEx(name, &free, nil, nil) != nil {
		return 0
	}
	return free
}
