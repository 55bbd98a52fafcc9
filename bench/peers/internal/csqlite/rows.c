//go:build cgo

#include <string.h>

#include "rows.h"

int rows_open(rows *r, const char *path, const char *setup) {
	int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX;
	return sqlite3_open_v2(path, &r->db, flags, 0) ||
		sqlite3_exec(r->db, setup, 0, 0, 0) ||
		sqlite3_prepare_v2(r->db, "INSERT INTO log (value) VALUES (?1)", -1, &r->append, 0) ||
		sqlite3_prepare_v2(r->db, "UPDATE log SET value = ?1 WHERE key = ?2", -1, &r->put, 0) ||
		sqlite3_prepare_v2(r->db, "SELECT value FROM log ORDER BY key DESC", -1, &r->last, 0);
}

// store runs a statement as a transaction of its own.
static int store(sqlite3_stmt *s, const void *value, int size) {
	if (sqlite3_bind_blob(s, 1, value, size, 0)) {
		return 1;
	}
	sqlite3_step(s);
	int failed = sqlite3_reset(s); // repeats the error of the step
	sqlite3_clear_bindings(s); // the value is memory of Go
	return failed;
}

int rows_append(rows *r, const void *value, int size) { return store(r->append, value, size); }

int rows_put(rows *r, int64_t key, const void *value, int size) {
	return sqlite3_bind_int64(r->put, 2, key) || store(r->put, value, size);
}

int rows_last(rows *r, int n, char *into, int room, int *size) {
	*size = 0;
	for (; n > 0 && sqlite3_step(r->last) == SQLITE_ROW; n--) {
		const void *value = sqlite3_column_blob(r->last, 0);
		int bytes = sqlite3_column_bytes(r->last, 0);
		if (bytes > room - *size) {
			break;
		}
		memcpy(into + *size, value, bytes);
		*size += bytes;
	}
	return sqlite3_reset(r->last);
}

int rows_close(rows *r) {
	sqlite3_finalize(r->append);
	sqlite3_finalize(r->put);
	sqlite3_finalize(r->last);
	return sqlite3_close(r->db);
}
