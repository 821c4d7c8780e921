package config

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"odradek/broker/base/textfile"
)

// Property is one setting as it was read.
type Property struct {
	Key, Value string
	// Origin is where the setting came from, for messages: "line 12" or "--set".
	Origin string
	// Shared is set for settings from a file, which other programs may read too. An unknown key may
	// be meant for them, so it causes a warning instead of an error.
	Shared bool

	resolution resolution
}

// ErrSyntax means that a properties file cannot be parsed.
var ErrSyntax = errors.New("malformed properties")

// ParseProperties parses the format of java.util.Properties, which server.properties uses. Each
// line holds a key and a value, separated by '=', ':' or white space. '#' and '!' start comments. A
// backslash at the end of a line continues it; elsewhere it is an escape (\t \n \r \f \uXXXX, or any
// other character for itself). The text is UTF-8, or UTF-16 as Windows editors save it; comments
// may be in any encoding. The settings are returned in file order, including repeated keys, and are
// Shared.
func ParseProperties(text string) ([]Property, error) {
	decoded, err := textfile.Decode([]byte(text))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSyntax, err)
	}
	var properties []Property
	lines := splitLines(string(decoded))
	for i := 0; i < len(lines); i++ {
		number := i + 1
		line := strings.TrimLeft(lines[i], " \t\f\ufeff") // concatenated files have byte order marks inside
		if line == "" || line[0] == '#' || line[0] == '!' {
			continue
		}
		for endsInEscape(line) {
			line = line[:len(line)-1]
			if i+1 == len(lines) {
				break
			}
			i++
			line += strings.TrimLeft(lines[i], " \t\f")
		}
		if line == "" {
			continue
		}
		if !utf8.ValidString(line) {
			return nil, fmt.Errorf("%w: line %d: %w", ErrSyntax, number, textfile.ErrCodePage)
		}
		rawKey, rawValue := splitPair(line)
		key, err := unescape(rawKey)
		if err == nil {
			rawValue, err = unescape(rawValue)
		}
		if err != nil {
			return nil, fmt.Errorf("%w: line %d: %w", ErrSyntax, number, err)
		}
		properties = append(properties, Property{Key: key, Value: rawValue, Origin: "line " + strconv.Itoa(number), Shared: true})
	}
	return properties, nil
}

func splitLines(text string) []string {
	text = strings.ReplaceAll(text, "\r\n", "\n")
	return strings.Split(strings.ReplaceAll(text, "\r", "\n"), "\n")
}

// endsInEscape reports whether a line ends in an odd number of backslashes.
func endsInEscape(line string) bool {
	return (len(line)-len(strings.TrimRight(line, `\`)))%2 == 1
}

// splitPair cuts a line at the first unescaped separator. White space around an '=' or ':' belongs
// to the separator.
func splitPair(line string) (key, value string) {
	end := len(line)
	for i := 0; i < len(line); i++ {
		if line[i] == '\\' {
			i++
		} else if strings.IndexByte("=: \t\f", line[i]) >= 0 {
			end = i
			break
		}
	}
	value = strings.TrimLeft(line[end:], " \t\f")
	if value != "" && (value[0] == '=' || value[0] == ':') {
		value = strings.TrimLeft(value[1:], " \t\f")
	}
	return line[:end], value
}

func unescape(text string) (string, error) {
	if !strings.Contains(text, `\`) {
		return text, nil
	}
	var out strings.Builder
	for i := 0; i < len(text); i++ {
		if text[i] != '\\' {
			out.WriteByte(text[i])
			continue
		}
		if i++; i == len(text) {
			break
		}
		switch text[i] {
		case 't':
			out.WriteByte('\t')
		case 'n':
			out.WriteByte('\n')
		case 'r':
			out.WriteByte('\r')
		case 'f':
			out.WriteByte('\f')
		case 'u':
			char, err := codeUnit(text, i+1)
			if err != nil {
				return "", err
			}
			i += 4
			// A character beyond the basic plane is written as two escapes, a surrogate pair.
			if utf16.IsSurrogate(char) && strings.HasPrefix(text[i+1:], `\u`) {
				if low, err := codeUnit(text, i+3); err == nil && utf16.DecodeRune(char, low) != '\uFFFD' {
					char = utf16.DecodeRune(char, low)
					i += 6
				}
			}
			out.WriteRune(char)
		default:
			out.WriteByte(text[i])
		}
	}
	return out.String(), nil
}

func codeUnit(text string, at int) (rune, error) {
	if at+4 > len(text) {
		return 0, errors.New(`\u needs four hexadecimal digits`)
	}
	unit, err := strconv.ParseUint(text[at:at+4], 16, 16)
	if err != nil {
		return 0, errors.New(`\u needs four hexadecimal digits`)
	}
	return rune(unit), nil
}
