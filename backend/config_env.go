package backend

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
)

// decodeOrFetch is decode for a value that may be { env = "NAME" }. A secret keeps such a reference, and reads it when it is needed.
func decodeOrFetch(field, value any) error {
	table, isTable := value.(map[string]any)
	if _, secret := field.(*Secret); secret || !isTable || table["env"] == nil {
		return decode(field, value)
	}
	name, _ := table["env"].(string)
	if name == "" || len(table) > 1 {
		return errors.New(`names no variable: want { env = "NAME" }`)
	}
	text := strings.TrimSpace(os.Getenv(name))
	if text == "" {
		return fmt.Errorf("is to come from the environment variable %s, which is empty or not set", name)
	}
	if err := decode(field, valueFor(field, text)); err != nil {
		return fmt.Errorf("%w, in the environment variable %s", err, name)
	}
	return nil
}

// valueFor returns the value of TOML that a text means for a field. Commas separate the items of a list.
func valueFor(field any, text string) any {
	switch field.(type) {
	case *bool:
		if b, err := strconv.ParseBool(text); err == nil {
			return b
		}
	case *int, *Size:
		if n, err := strconv.ParseInt(text, 10, 64); err == nil {
			return n
		}
	case *float64:
		if n, err := strconv.ParseFloat(text, 64); err == nil {
			return n
		}
	case *[]string, **VnodeList:
		var item any = new(string)
		if _, numbers := field.(**VnodeList); numbers {
			item = new(int)
		}
		var items []any
		for each := range strings.SplitSeq(text, ",") {
			items = append(items, valueFor(item, strings.TrimSpace(each)))
		}
		return items
	}
	return text
}
