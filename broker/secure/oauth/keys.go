package oauth

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/MicahParks/jwkset"
	"github.com/golang-jwt/jwt/v5"

	"odradek/broker/base/textfile"
)

// keySet holds an identity provider's public keys. Several may have the same ID, for example one for
// each algorithm (RFC 7517, section 4.5).
type keySet []jwkset.JWK

// candidates returns the keys that match a token's algorithm, and its key ID if it has one.
func (s keySet) candidates(token *jwt.Token) (found []jwt.VerificationKey) {
	id, hasID := token.Header[jwkset.HeaderKID]
	for _, key := range s {
		if k := key.MarshalPublic(); (!hasID || id == k.KID) && (k.ALG == "" || k.ALG.String() == token.Method.Alg()) {
			found = append(found, key.Key())
		}
	}
	return found
}

// skippedKeysShown limits how many skipped keys a message describes.
const skippedKeysShown = 5

// parseKeys parses a JSON Web Key Set. It skips keys of unknown types, malformed keys, and keys
// that are not for verifying signatures (RFC 7517, section 5). The result skipped describes the
// first few of them. A set without any usable key is an error, so that it does not replace the keys
// already loaded.
func parseKeys(content []byte) (keys keySet, skipped error, err error) {
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if content, err = textfile.Decode(content); err == nil {
		err = json.Unmarshal(content, &set)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("not a JSON Web Key Set: %w", err)
	}
	var reasons []error
	for i, raw := range set.Keys {
		key, err := parseKey(raw)
		if err == nil {
			keys = append(keys, key)
		} else if len(reasons) < skippedKeysShown {
			reasons = append(reasons, fmt.Errorf("key %d: %.200s", i+1, err))
		}
	}
	if len(keys) == 0 {
		return nil, nil, errors.Join(append([]error{errors.New("it has no key that verifies signatures")}, reasons...)...)
	}
	return keys, errors.Join(reasons...), nil
}

// parseKey parses a public key for signatures.
func parseKey(raw json.RawMessage) (jwkset.JWK, error) {
	var k jwkset.JWKMarshal
	if err := json.Unmarshal(raw, &k); err != nil {
		return jwkset.JWK{}, err
	}
	// Accept the operation "sign" too. A file may hold private keys, which list that operation, and
	// their public part can verify signatures.
	signs := len(k.KEYOPS) == 0 || slices.Contains(k.KEYOPS, jwkset.KeyOpVerify) || slices.Contains(k.KEYOPS, jwkset.KeyOpSign)
	if !signs || k.USE != "" && k.USE != jwkset.UseSig || k.KTY == jwkset.KtyOct || k.CRV == jwkset.CrvX25519 {
		return jwkset.JWK{}, errors.New("it is not a public key for signatures")
	}
	// Certificates and thumbprints are not used for verification, so errors in them must not
	// invalidate the key.
	public := jwkset.JWKMarshal{KTY: k.KTY, KID: k.KID, ALG: k.ALG, CRV: k.CRV, X: k.X, Y: k.Y, N: k.N, E: k.E}
	return jwkset.NewJWKFromMarshal(public, jwkset.JWKReadOptions{})
}
