#include <stdint.h>

// The part of SQLite's stable interface that is used here. It is declared instead of included, so
// that the module can be vetted on a machine without SQLite's headers.
typedef struct sqlite3 sqlite3;
typedef struct sqlite3_stmt sqlite3_stmt;
enum { SQLITE_OK = 0, SQLITE_ROW = 100 };
enum { SQLITE_OPEN_READWRITE = 0x2, SQLITE_OPEN_CREATE = 0x4, SQLITE_OPEN_NOMUTEX = 0x8000 };
int sqlite3_open_v2(const char *, sqlite3 **, int, const char *);
int sqlite3_exec(sqlite3 *, const char *, int (*)(void *, int, char **, char **), void *, char **);
int sqlite3_prepare_v2(sqlite3 *, const char *, int, sqlite3_stmt **, const char **);
int sqlite3_bind_int64(sqlite3_stmt *, int, long long);
int sqlite3_step(sqlite3_stmt *);
long long sqlite3_column_int64(sqlite3_stmt *, int);
int sqlite3_reset(sqlite3_stmt *);
int sqlite3_finalize(sqlite3_stmt *);
int sqlite3_close(sqlite3 *);
const char *sqlite3_errmsg(sqlite3 *);

typedef struct {
	sqlite3 *db;
	sqlite3_stmt *begin, *commit, *add;
	sqlite3_stmt *read; // null if add returns the count
} counts;

// Each returns 0 if it succeeds.
int counts_open(counts *c, const char *path, const char *setup, const char *add, const char *read);
int counts_add(counts *c, int64_t *keys, int n);
int counts_close(counts *c);
