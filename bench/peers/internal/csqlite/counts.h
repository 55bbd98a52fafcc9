#include "sqlite.h"

typedef struct {
	sqlite3 *db;
	sqlite3_stmt *begin, *commit, *add;
	sqlite3_stmt *read; // null if add returns the count
} counts;

// Each returns 0 if it succeeds.
int counts_open(counts *c, const char *path, const char *setup, const char *add, const char *read);
int counts_add(counts *c, int64_t *keys, int n);
int counts_close(counts *c);
