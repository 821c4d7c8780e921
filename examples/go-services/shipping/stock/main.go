// Command stock is the HTTP service that shipping calls. It assigns every order to a warehouse.
package main

import (
	"fmt"
	"hash/crc32"
	"log"
	"net/http"
)

const warehouses = 4

func main() {
	http.HandleFunc("POST /reservations/{order}", func(w http.ResponseWriter, r *http.Request) {
		order := r.PathValue("order")
		fmt.Fprintf(w, `{"order":%q,"warehouse":%d}`, order, crc32.ChecksumIEEE([]byte(order))%warehouses)
	})
	log.Fatal(http.ListenAndServe(":8080", nil))
}
