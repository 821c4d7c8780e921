// Command checkout accepts orders over HTTP, stores them in Redis, and announces them in a topic, with
// kafka-go.
//
// It has a bug, the dual write: it responds once the order is stored, and produces the record in the
// background. If the instance dies in between, the order exists but is never announced.
//
// With FIXED=1, it stores the order and an entry of an outbox in one transaction. A relay removes an
// entry only after it has produced it.
package main

import (
	"context"
	"log"
	"net/http"
	"os"
	"time"

	"github.com/gomodule/redigo/redis"
	"github.com/segmentio/kafka-go"
)

var (
	fixed = os.Getenv("FIXED") == "1"
	pool  = &redis.Pool{MaxIdle: 2, Dial: func() (redis.Conn, error) {
		return redis.Dial("tcp", os.Getenv("REDIS"), redis.DialConnectTimeout(time.Second), redis.DialReadTimeout(time.Second))
	}}
	writer = &kafka.Writer{
		Addr: kafka.TCP(os.Getenv("BROKER")), Topic: "orders", Balancer: &kafka.Hash{}, RequiredAcks: kafka.RequireAll, Async: !fixed,
	}
)

func main() {
	if fixed {
		go relay()
	}
	http.HandleFunc("POST /orders/{id}", func(w http.ResponseWriter, r *http.Request) {
		if err := accept(r.PathValue("id")); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	log.Fatal(http.ListenAndServe(os.Getenv("LISTEN"), nil))
}

func accept(order string) error {
	db := pool.Get()
	defer db.Close()
	if fixed {
		// Send only buffers a command. Do returns the first error.
		db.Send("MULTI")
		db.Send("SADD", "orders", order)
		db.Send("SADD", "outbox", order)
		_, err := db.Do("EXEC")
		return err
	}
	if _, err := db.Do("SADD", "orders", order); err != nil {
		return err
	}
	return writer.WriteMessages(context.Background(), kafka.Message{Key: []byte(order)})
}

func relay() {
	for range time.Tick(500 * time.Millisecond) {
		if err := drainOutbox(); err != nil {
			log.Printf("relay: %v", err)
		}
	}
}

func drainOutbox() error {
	db := pool.Get()
	defer db.Close()
	orders, err := redis.Strings(db.Do("SMEMBERS", "outbox"))
	if err != nil || len(orders) == 0 {
		return err
	}
	var messages []kafka.Message
	for _, order := range orders {
		messages = append(messages, kafka.Message{Key: []byte(order)})
	}
	if err := writer.WriteMessages(context.Background(), messages...); err != nil {
		return err
	}
	_, err = db.Do("SREM", redis.Args{"outbox"}.AddFlat(orders)...)
	return err
}
