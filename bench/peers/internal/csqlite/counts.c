//go:build cgo

#include "counts.h"

int counts_open(counts *c, const char *path, const char *setup, const char *add, const char *read) {
	int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX;
	return sqlite3_open_v2(path, &c->db, flags, 0) ||
		sqlite3_exec(c->db, setup, 0, 0, 0) ||
		sqlite3_prepare_v2(c->db, "BEGIN", -1, &c->begin, 0) ||
		sqlite3_prepare_v2(c->db, "COMMIT", -1, &c->commit, 0) ||
		sqlite3_prepare_v2(c->db, add, -1, &c->add, 0) ||
		sqlite3_prepare_v2(c->db, read, -1, &c->read, 0); // an empty text gives null
}

// run runs a statement to its end. If the statement returns a row, its value goes to result.
static int run(sqlite3_stmt *s, int64_t *result) {
	while (sqlite3_step(s) == SQLITE_ROW) {
		*result = sqlite3_column_int64(s, 0);
	}
	return sqlite3_reset(s); // repeats the error of a step
}

static int run_for(sqlite3_stmt *s, int64_t key, int64_t *result) {
	return sqlite3_bind_int64(s, 1, key) || run(s, result);
}

int counts_add(counts *c, int64_t *keys, int n) {
	if (run(c->begin, 0)) {
		return 1;
	}
	for (int i = 0; i < n; i++) {
		int64_t key = keys[i];
		if (run_for(c->add, key, &keys[i]) || (c->read && run_for(c->read, key, &keys[i]))) {
			return 1;
		}
	}
	return run(c->commit, 0);
}

int counts_close(counts *c) {
	sqlite3_finalize(c->begin);
	sqlite3_finalize(c->commit);
	sqlite3_finalize(c->add);
	sqlite3_finalize(c->read);
	return sqlite3_close(c->db);
}
