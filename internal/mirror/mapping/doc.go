// Package mapping turns stored states and rows into the rows of SQL tables. It is the one mapping of
// types for a mirror, for sheaf sql and for sheaf export.
//
// It reads the stored bytes by a [codec.Outline], and decodes no state into its Go type. So a tool,
// which has only the store, gets the same values as the program. A value is shown as it is stored:
// no MarshalJSON or String of the program runs, and a number with a name stays a number.
//
//	Go                                   column       value                inside JSON
//	string                               Text         see [EscapeText]     the same
//	UUID, address, URL                   Text         its MarshalText      the same
//	int, uint32, time.Duration           Integer      int64                a number
//	uint64, uint                         Unsigned     uint64               a number
//	big.Int                              Decimal      its digits           a number
//	decimal                              Decimal      its MarshalText      a text
//	float                                Float        float64; NaN is nil  null, "+Inf" and "-Inf" if not finite
//	bool                                 Bool         bool                 the same
//	time.Time                            Time         UTC; zero is nil     RFC 3339 in UTC, or null
//	bytes, another MarshalBinary         Bytes        []byte               base64
//	struct                               one for each field: Ship_City     an object, by the names in JSON
//	slice, array, map, struct in itself  JSON         nil is [] or {}      a key that is no text becomes its JSON
//	protobuf message                     JSON         protobuf's, with the fields that are zero
//	json.RawMessage                      JSON         empty is nil, and wrong JSON becomes a text
//	another MarshalCBOR                  JSON         see [codec.ToJSON]
//	nil pointer                                       nil                  null
//	field with json:"-"                  none                              left out
//
// Columns are in the order of their names, since a store does not know that of the fields.
//
// Package scanning reads such values back, and package stored describes the types of a store.
package mapping
