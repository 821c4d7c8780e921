package config

import (
	"errors"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestParseProperties(t *testing.T) {
	for _, test := range []struct{ name, text, key, value string }{
		{"equals", "a=b", "a", "b"},
		{"colon and space", "a : b ", "a", "b "},
		{"white space alone", "a\tb c", "a", "b c"},
		{"no value", "a", "a", ""},
		{"empty value", "a=", "a", ""},
		{"second separator belongs to the value", "a = = b", "a", "= b"},
		{"escaped separator in the key", `a\=\:\ b=c`, "a=: b", "c"},
		{"escapes", `a=\t\n\r\f\\\q`, "a", "\t\n\r\f\\q"},
		{"unicode", `a=\u00e9\u20AC`, "a", "é€"},
		{"surrogate pair", `a=\uD83D\uDE00`, "a", "😀"},
		{"continued", "a=b,\\\n   c", "a", "b,c"},
		{"even backslashes end the line", "a=b\\\\\n#c", "a", `b\`},
		{"a continued line is no comment", "a=b\\\n#c", "a", "b#c"},
		{"continued at the end", "a=b\\", "a", "b"},
		{"comments", "# x=y\n  ! z\n\n a=b", "a", "b"},
		{"a mark and Windows' line ends", "\ufeff# x\r\na=b,\\\r\n  c\r\n", "a", "b,c"},
		{"joined files", "#x\r\n\ufeffa=b", "a", "b"},
		{"UTF-16", "\xff\xfea\x00=\x00\xe4\x00", "a", "ä"},
		{"a comment in a code page", "# f\xfcr\na=b", "a", "b"},
		{"carriage returns", "#x\r\na=b\r", "a", "b"},
	} {
		t.Run(test.name, func(t *testing.T) {
			got, err := ParseProperties(test.text)
			if err != nil || len(got) != 1 || got[0].Key != test.key || got[0].Value != test.value {
				t.Errorf("ParseProperties(%q) = %+v (error %v), want key %q with value %q", test.text, got, err, test.key, test.value)
			}
		})
	}
	if _, err := ParseProperties("x=1\na=\\u00g0"); !errors.Is(err, ErrSyntax) || !strings.Contains(err.Error(), "line 2") {
		t.Errorf("an invalid escape returned %v, want ErrSyntax in line 2", err)
	}
	for text, says := range map[string]string{"x=1\r\na=f\xfcr": "line 2: some characters are in a legacy code page", "x=1\na=\x00": "line 2: there is a zero byte", "PK\x03\x04\x14\x00": "not text"} {
		if _, err := ParseProperties(text); !errors.Is(err, ErrSyntax) || !strings.Contains(err.Error(), says) {
			t.Errorf("ParseProperties(%q) returned %v, want ErrSyntax with %q", text, err, says)
		}
	}
	if got, _ := ParseProperties("a=1\\\n\n\nb=2"); len(got) != 2 || got[1].Origin != "line 4" {
		t.Errorf("lines are counted as %v", got)
	}
}

func FuzzParseProperties(f *testing.F) {
	for _, seed := range []string{"a=b", `\u0000`, "a\\", "\\u12", "a=\\uD83D\\uDE00", "\\\n\\\n=", ":\r\\:=", "a\x00=\xff"} {
		f.Add(seed)
	}
	escape := strings.NewReplacer(`\`, `\\`, "=", `\=`, ":", `\:`, " ", `\ `, "\t", `\t`, "\n", `\n`, "\r", `\r`, "\f", `\f`, "#", `\#`, "!", `\!`, "\ufeff", `\ufeff`, "\x00", `\u0000`)
	f.Fuzz(func(t *testing.T, text string) {
		properties, err := ParseProperties(text)
		if err != nil {
			return
		}
		var again strings.Builder
		again.WriteString("#\n") // makes it a properties file regardless of the first key
		for _, p := range properties {
			again.WriteString(escape.Replace(p.Key) + "=" + escape.Replace(p.Value) + "\n")
		}
		second, err := ParseProperties(again.String())
		if err != nil || len(second) != len(properties) {
			t.Fatalf("round trip of %q = %+v (error %v), want %d properties", text, second, err, len(properties))
		}
		for i := range second {
			if second[i].Key != properties[i].Key || second[i].Value != properties[i].Value {
				t.Fatalf("round trip of %+v = %+v, want the same", properties[i], second[i])
			}
			if utf8.ValidString(text) && !utf8.ValidString(second[i].Value) {
				t.Fatalf("%q became invalid UTF-8: %q", text, second[i].Value)
			}
		}
	})
}
