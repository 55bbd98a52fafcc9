#include "sqlite.h"

typedef struct {
	sqlite3 *db;
	sqlite3_stmt *append, *put, *last;
} rows;

// Each returns 0 if it succeeds.
int rows_open(rows *r, const char *path, const char *setup);
int rows_append(rows *r, const void *value, int size);
int rows_put(rows *r, int64_t key, const void *value, int size);
int rows_last(rows *r, int n, char *into, int room, int *size);
int rows_close(rows *r);
