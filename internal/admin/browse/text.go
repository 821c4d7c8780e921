package browse

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// Indent returns JSON with one value per line. It returns text unchanged if it is not JSON, or if
// the result would exceed limit bytes. The limit is needed because the size of the indentation
// grows with the product of nesting depth and length.
func Indent(text []byte, limit int) []byte {
	size, depth, inString := len(text), 0, false
	for i := 0; i < len(text) && size <= limit; i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			inString = !inString
		case inString:
		case c == '{' || c == '[':
			depth++
			size += 4 * depth // the lines of the first value and of the closing bracket
		case c == '}' || c == ']':
			depth--
		case c == ',':
			size += 1 + 2*depth
		case c == ':':
			size++
		}
	}
	var lines bytes.Buffer
	if size > limit || json.Indent(&lines, text, "", "  ") != nil {
		return text
	}
	return lines.Bytes()
}

// unescape appends text to the buffer to. It decodes each JSON escape for whose character replace
// returns true, and keeps the other escapes.
func unescape(to, text []byte, replace func(rune) bool) []byte {
	for {
		at := bytes.IndexByte(text, '\\')
		if at < 0 {
			return append(to, text...)
		}
		to, text = append(to, text[:at]...), text[at:]
		r, size := cutEscape(text)
		if r >= 0 && replace(r) {
			to = utf8.AppendRune(to, r)
		} else {
			to = append(to, text[:size]...)
		}
		text = text[size:]
	}
}

// cutEscape decodes the JSON escape at the start of text. It returns -1 for an invalid one.
func cutEscape(text []byte) (r rune, size int) {
	if len(text) >= 2 {
		if i := strings.IndexByte(`"\/bfnrt`, text[1]); i >= 0 {
			return rune("\"\\/\b\f\n\r\t"[i]), 2
		}
	}
	const unitSize = len(`\u0000`)
	unit := func(text []byte) rune {
		if len(text) >= unitSize && text[0] == '\\' && text[1] == 'u' {
			if n, err := strconv.ParseUint(string(text[2:unitSize]), 16, 16); err == nil {
				return rune(n)
			}
		}
		return -1
	}
	switch r = unit(text); {
	case r < 0:
		return -1, 1
	case !utf16.IsSurrogate(r):
		return r, unitSize
	}
	if r = utf16.DecodeRune(r, unit(text[unitSize:])); r == unicode.ReplacementChar {
		return -1, unitSize
	}
	return r, 2 * unitSize
}

// fold appends a case-folded and normalized form of text. Texts that differ only in letter case or
// Unicode normalization form give the same result.
func fold(to, text []byte) []byte {
	for i, b := range text {
		if b >= utf8.RuneSelf {
			if i > 0 { // The previous letter may combine with an accent.
				i, to = i-1, to[:len(to)-1]
			}
			return foldUnicode(to, text[i:])
		}
		if b >= 'A' && b <= 'Z' {
			b += 'a' - 'A'
		}
		to = append(to, b)
	}
	return to
}

func foldUnicode(to, text []byte) []byte {
	for text = norm.NFKC.Bytes(text); len(text) > 0; {
		r, size := utf8.DecodeRune(text)
		// Convert to upper case first, so that letters with several lower-case forms, such as
		// sigma, all map to the same one.
		switch r = unicode.ToLower(unicode.ToUpper(r)); r {
		case 'ß':
			to = append(to, "ss"...)
		default:
			to = utf8.AppendRune(to, r)
		}
		text = text[size:]
	}
	return to
}

// sameText reports whether two texts are canonically equivalent in Unicode.
func sameText(a, b string) bool {
	const growthMax = 3 // maximum expansion of a text by canonical normalization
	return a == b || len(a) <= growthMax*len(b) && len(b) <= growthMax*len(a) && norm.NFC.String(a) == norm.NFC.String(b)
}
