package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"encoding/hex"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"path"
	"strings"
	"time"
)

// shop writes the order of each HTTP request to a file, to the dependency store, and to a provider. It
// first logs in to the brokers at each address in its arguments, and produces a record.
func shop() {
	config := strings.Fields(string(must(os.ReadFile("/data/conf/shop.txt"))))
	store, provider, ca := config[0], config[1], config[2]
	fmt.Println("original:", string(must(os.ReadFile("shop.txt"))))
	fmt.Println("registry:", get("http://localhost:8081/a"), get("http://schema-registry:8081/b"))
	fmt.Println("fixed port:", get("http://localhost:7000"), get("http://provider:7000"))
	roots := x509.NewCertPool()
	fmt.Println("has a CA:", roots.AppendCertsFromPEM(must(os.ReadFile(ca))))
	for _, address := range flag.Args() {
		conn := must(tls.Dial("tcp", address, &tls.Config{RootCAs: roots}))
		for _, variable := range []string{"HANDSHAKE", "AUTHENTICATE", "PRODUCE"} {
			must(conn.Write(must(hex.DecodeString(os.Getenv(variable)))))
			var size uint32
			check(binary.Read(conn, binary.BigEndian, &size))
			must(io.CopyN(io.Discard, conn, int64(size)))
		}
		conn.Close()
	}
	ledger := must(os.OpenFile("/data/ledger", os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644))
	check(http.ListenAndServe(":8080", http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		order := path.Base(r.URL.Path)
		fmt.Fprintln(ledger, order)
		get(store + "/add/" + order)
		for status := 0; status != http.StatusNoContent; {
			// The length of this body is unknown, so it is sent in chunks.
			if response, err := http.Post(provider+"/"+order, "", io.MultiReader(strings.NewReader(order))); err == nil {
				status = response.StatusCode
				response.Body.Close()
			}
		}
	})))
}

// store is a database that starts slowly, and must be set up.
func store() {
	time.Sleep(700 * time.Millisecond)
	var rows []string
	http.HandleFunc("/ping", func(http.ResponseWriter, *http.Request) {})
	http.HandleFunc("/create", func(http.ResponseWriter, *http.Request) { rows = []string{""} })
	http.HandleFunc("/add/{row}", func(_ http.ResponseWriter, r *http.Request) { rows[0] += r.PathValue("row") + "\n" })
	http.HandleFunc("/rows", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, rows[0]) })
	check(http.ListenAndServe(":8080", nil))
}

// get returns the body of a response, or exits.
func get(url string) string {
	response, err := http.Get(url)
	if err != nil {
		log.Fatal(err)
	}
	defer response.Body.Close()
	return string(must(io.ReadAll(response.Body)))
}
