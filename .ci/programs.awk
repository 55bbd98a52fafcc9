# Writes the program of a tutorial into the folders FOLDER-1, FOLDER-2 and so on: one before each patch, and one at the end.
# A block of Go that begins with "// NAME.go" is a file, and a diff that begins with "--- NAME.go" patches one.

function write_version(    name, path) {
	path = folder "-" ++versions
	system("mkdir -p '" path "'")
	for (name in files) printf "%s", files[name] >(path "/" name)
}

function apply_hunk(    at) {
	at = index(files[file], before)
	if (!at) {
		print FILENAME ": a patch does not fit " file >"/dev/stderr"
		exit 1
	}
	files[file] = substr(files[file], 1, at - 1) after substr(files[file], at + length(before))
	before = after = ""
}

/^```/ {
	if (language == "diff" && file != "") apply_hunk()
	language = substr($0, 4)
	first = NR + 1
	file = ""
	next
}
NR == first && language == "go" && /^\/\/ [a-z_]+\.go$/ { file = $2; files[file] = ""; next }
NR == first && language == "diff" && /^--- [a-z_]+\.go$/ { file = $2; write_version(); next }
file == "" { next }
language == "go" { files[file] = files[file] $0 "\n"; next }
/^@@/ { apply_hunk(); next }
/^[- ]/ { before = before substr($0, 2) "\n" }
/^[+ ]/ { after = after substr($0, 2) "\n" }
END { write_version() }
