package remote

import (
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
)

// probeTimeout bounds each step of a probe: connecting, the TLS handshake and a request.
const probeTimeout = time.Second

// IsSecured reports whether a listener that requires TLS or a login responds at an address. It sends
// no credentials.
func IsSecured(address string) bool {
	found, _ := probe(address)
	return found != "" && found != config.Plaintext
}

// probe detects the security protocol of a listener. It tries plaintext first, then TLS. Each
// attempt sends ApiVersions, which needs no authentication, and then Metadata, which a SASL
// listener rejects. If the server is not a Kafka broker, banner holds the first bytes that it sent.
// Both results are empty if the probe is inconclusive.
func probe(address string) (found config.Protocol, banner string) {
	for _, encrypted := range []bool{false, true} {
		conn, err := net.DialTimeout("tcp", address, probeTimeout)
		if err != nil {
			return "", ""
		}
		defer conn.Close()
		protocols := [2]config.Protocol{config.Plaintext, config.SASLPlaintext}
		if encrypted {
			// Verification is unnecessary: no secret is sent, and nothing received is trusted.
			secured := tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
			if conn.SetDeadline(time.Now().Add(probeTimeout)) != nil || secured.Handshake() != nil {
				return "", ""
			}
			conn, protocols = secured, [2]config.Protocol{config.SSL, config.SASLSSL}
		}
		ok, resp := roundTrip(conn, kmsg.NewPtrApiVersionsRequest())
		if ok {
			metadata := kmsg.NewPtrMetadataRequest()
			metadata.Topics = []kmsg.MetadataRequestTopic{}
			metadata.Version = 1
			if open, _ := roundTrip(conn, metadata); open {
				return protocols[0], ""
			}
			return protocols[1], ""
		}
		const tlsAlert = 0x15
		switch {
		case encrypted: // The listener may require a client certificate.
			return protocols[0], ""
		case len(resp) > 0 && resp[0] != tlsAlert:
			return "", string(resp)
		}
	}
	return "", ""
}

// roundTrip sends a request and reports whether a Kafka response came back. If not, it returns the
// first bytes received. If the server stays silent, roundTrip sends empty lines to provoke a
// response from a server with a line-based protocol such as HTTP.
func roundTrip(conn net.Conn, req kmsg.Request) (ok bool, resp []byte) {
	const id = 0x6f647261
	resp = make([]byte, 8) // the size and the correlation ID
	n, err := 0, error(nil)
	for _, request := range [][]byte{kmsg.NewRequestFormatter().AppendRequest(nil, req, id), []byte("\r\n\r\n")} {
		if err := conn.SetDeadline(time.Now().Add(probeTimeout)); err != nil {
			return false, nil
		}
		if _, err := conn.Write(request); err != nil {
			return false, nil
		}
		if n, err = io.ReadFull(conn, resp); n > 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			break
		}
	}
	if err != nil || binary.BigEndian.Uint32(resp[4:]) != id {
		return false, resp[:n]
	}
	_, err = io.CopyN(io.Discard, conn, int64(binary.BigEndian.Uint32(resp))-4)
	return err == nil, nil
}
