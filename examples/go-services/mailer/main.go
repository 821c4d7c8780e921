// Command mailer collects sign-ups in a file, and sends their welcome mails in batches, with
// kafka-go.
//
// It has a bug: it commits a sign-up's offset as soon as it has written it to the file. That
// survives kill -9, but after a power loss the sign-up is neither in the file nor consumed again.
//
// With FIXED=1, it syncs the file before it commits.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/segmentio/kafka-go"
)

const batchInterval = 2 * time.Second

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	pending, err := openSpool("signups.jsonl", os.Getenv("FIXED") == "1")
	if err != nil {
		return err
	}
	defer pending.file.Close()
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: []string{"localhost:9092"}, GroupID: "mailer", Topic: "signups"})
	defer reader.Close()
	writer := &kafka.Writer{
		Addr: kafka.TCP("localhost:9092"), Topic: "mails", Balancer: &kafka.Hash{},
		RequiredAcks: kafka.RequireAll, BatchTimeout: 10 * time.Millisecond,
	}
	defer writer.Close()
	for ctx.Err() == nil {
		if err := send(ctx, pending, writer); err != nil {
			log.Printf("send mails: %v", err)
		}
		if err := collect(ctx, reader, pending); err != nil {
			return err
		}
	}
	return nil
}

// collect moves sign-ups from the topic to the spool until the next batch is due.
func collect(ctx context.Context, reader *kafka.Reader, pending *spool) error {
	ctx, cancel := context.WithTimeout(ctx, batchInterval)
	defer cancel()
	for {
		message, err := reader.FetchMessage(ctx)
		if ctx.Err() != nil && err != nil {
			return nil
		} else if err != nil {
			log.Printf("fetch: %v", err)
			continue
		}
		if err := pending.add(signup{User: string(message.Key), Profile: string(message.Value)}); err != nil {
			return err
		}
		if err := reader.CommitMessages(ctx, message); err != nil {
			log.Printf("commit: %v", err) // The next commit covers this message.
		}
	}
}

// send produces a mail for every sign-up in the spool, and then empties it.
func send(ctx context.Context, pending *spool, writer *kafka.Writer) error {
	signups, err := pending.read()
	if err != nil || len(signups) == 0 {
		return err
	}
	var mails []kafka.Message
	for _, s := range signups {
		mails = append(mails, kafka.Message{Key: []byte(s.User), Value: fmt.Appendf(nil, `{"welcome":%s}`, s.Profile)})
	}
	if err := writer.WriteMessages(ctx, mails...); err != nil {
		return err
	}
	return pending.file.Truncate(0)
}
