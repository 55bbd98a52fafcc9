package codec

import (
	"bytes"
	"cmp"
	"compress/flate"
	"encoding/base64"
	"io"
	"strings"
)

// The commands of an app of entities soon have a shape that is too long for the greeting between two
// members. Its lines repeat each other, so it goes there compressed, as the remark of a digest.

// maxLongShape bounds what the remark of a peer may grow to.
const maxLongShape = 1 << 20

// ShortShape returns a form of a shape with at most so many bytes, for [ShortShapeChanges]. The digest
// must tell the shape from all others: of a very long one nothing else is left.
func ShortShape(shape, digest string, most int) string {
	if len(shape) <= most {
		return shape
	}
	bare := ".\t" + digest
	remarked := WithRemark(bare, pack(shape))
	if len(remarked) > most || len(shape) > maxLongShape {
		return bare
	}
	return remarked
}

// ShortShapeChanges is [ShapeChanges] for results of [ShortShape]. If only the digest is left of one,
// the other must have the same.
func ShortShapeChanges(older, newer string) []string {
	if ShapeChanges(older, newer) == nil {
		return nil
	}
	return ShapeChanges(longShape(older), longShape(newer))
}

// longShape undoes [ShortShape] if it can.
func longShape(short string) string { return cmp.Or(unpack(RemarkOf(short)), short) }

// pack compresses a text into a part of one line.
func pack(text string) string {
	var packed bytes.Buffer
	w, _ := flate.NewWriter(&packed, flate.BestCompression) // the level exists
	_, _ = io.WriteString(w, text)                          // a buffer takes everything
	_ = w.Close()
	return base64.RawStdEncoding.EncodeToString(packed.Bytes())
}

// unpack undoes pack; the result is empty if it cannot.
func unpack(line string) string {
	packed := base64.NewDecoder(base64.RawStdEncoding, strings.NewReader(line))
	text, err := io.ReadAll(io.LimitReader(flate.NewReader(packed), maxLongShape))
	if err != nil {
		return ""
	}
	return string(text)
}
