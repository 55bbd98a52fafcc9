package mirror

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/mirror/mapping"
)

// Ask runs one statement of an operator, and passes on its rows with the same types from every engine.
func (m *Mirror) Ask(ctx context.Context, tx *sql.Tx, text string, to inside.Results) error {
	// A prepared statement cannot be several, of which one might end the transaction that only reads.
	prepared, err := tx.PrepareContext(ctx, text)
	if err != nil {
		return m.Explain(err, text)
	}
	defer prepared.Close()
	found, err := prepared.QueryContext(ctx)
	if err != nil {
		return m.Explain(err, text)
	}
	defer found.Close()

	columns, err := found.ColumnTypes()
	if err != nil {
		return err
	}
	names := make([]string, len(columns))
	values := make([]any, len(columns))
	places := make([]any, len(columns))
	for i, c := range columns {
		names[i] = c.Name()
		places[i] = &values[i]
	}
	if err := to.Columns(names); err != nil {
		return err
	}

	for found.Next() {
		if err := found.Scan(places...); err != nil {
			return err
		}
		for i, c := range columns {
			values[i] = resultOf(values[i], c.DatabaseTypeName())
		}
		if err := to.Row(values); err != nil {
			return err
		}
	}
	return found.Err()
}

// The declared types of SQLite's columns that a driver cannot tell from text or bytes. Each contains the word that
// gives the column its affinity.
const (
	SQLiteJSON     = "JSON_TEXT"
	SQLiteDecimal  = "DECIMAL_TEXT"
	SQLiteUnsigned = "UNSIGNED_INTEGER"
)

// resultOf returns a value as [inside.Results] wants it.
func resultOf(value any, declared string) any {
	switch v := value.(type) {
	case nil, bool, int64, float64:
		return value
	case time.Time:
		if declared == "DATE" {
			return v.Format(time.DateOnly)
		}
		return v.UTC()
	case []byte:
		if declared == "BYTEA" || declared == "BLOB" || declared == "" {
			return value
		}
		return resultOfText(string(v), declared)
	}
	return resultOfText(fmt.Sprint(value), declared)
}

func resultOfText(text, declared string) any {
	switch declared {
	case SQLiteJSON, "JSON", "JSONB":
		if json.Valid([]byte(text)) {
			return json.RawMessage(text)
		}
	case SQLiteDecimal, "NUMERIC", SQLiteUnsigned:
		if isNumber(text) {
			return json.Number(text)
		}
	case "TIMESTAMP":
		if at, isTime := mapping.ParseTime(text); isTime {
			return at
		}
	}
	return text
}

// isNumber is false for NaN, and for other texts that a UNION has put into the column.
func isNumber(text string) bool {
	return json.Valid([]byte(text)) && (text[0] == '-' || '0' <= text[0] && text[0] <= '9')
}
