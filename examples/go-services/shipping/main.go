// Command shipping reserves stock for every order over HTTP and produces a shipment, with sarama.
//
// It has a bug: if an order fails, it logs the error and does not mark the message, in the belief
// that Kafka will deliver it again. An offset covers all earlier messages, so marking the next one
// skips the failed order permanently.
//
// With FIXED=1, it retries an order until it succeeds or the partition is revoked.
package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/IBM/sarama"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	brokers := []string{"localhost:9092"}
	config := sarama.NewConfig()
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	producer, err := sarama.NewSyncProducer(brokers, config)
	if err != nil {
		return err
	}
	defer producer.Close()
	group, err := sarama.NewConsumerGroup(brokers, "shipping", config)
	if err != nil {
		return err
	}
	defer group.Close()
	handler := &shipper{
		producer: producer, stock: &http.Client{Timeout: 2 * time.Second},
		stockURL: os.Getenv("STOCK_URL"), retries: os.Getenv("FIXED") == "1",
	}
	for ctx.Err() == nil {
		if err := group.Consume(ctx, []string{"orders"}, handler); err != nil {
			log.Printf("consume: %v", err)
			time.Sleep(time.Second)
		}
	}
	return nil
}

// shipper implements sarama.ConsumerGroupHandler.
type shipper struct {
	producer sarama.SyncProducer
	stock    *http.Client
	stockURL string
	retries  bool
}

func (*shipper) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (*shipper) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (s *shipper) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for order := range claim.Messages() {
		err := s.ship(order)
		for err != nil && s.retries {
			select {
			case <-session.Context().Done():
				return nil
			case <-time.After(500 * time.Millisecond):
				err = s.ship(order)
			}
		}
		if err != nil {
			log.Printf("%s: %v", order.Key, err)
			continue
		}
		session.MarkMessage(order, "")
	}
	return nil
}

func (s *shipper) ship(order *sarama.ConsumerMessage) error {
	response, err := s.stock.Post(s.stockURL+"/reservations/"+string(order.Key), "application/json", bytes.NewReader(order.Value))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("reserve stock: %s", response.Status)
	}
	reservation, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	_, _, err = s.producer.SendMessage(&sarama.ProducerMessage{
		Topic: "shipments", Key: sarama.ByteEncoder(order.Key), Value: sarama.ByteEncoder(reservation),
	})
	return err
}
