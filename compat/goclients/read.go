package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
)

// offsetRange is a part of partition 0 of a topic.
type offsetRange struct {
	topic       string
	first, last int64
}

// read prints records. See compat/checks/read.sh for the arguments.
func read(client string, servers []string, size string, ranges []string) error {
	fetchBytes, err := strconv.Atoi(size)
	if err != nil {
		return err
	}
	readRange := readWithKafkaGo
	if client == "sarama" {
		readRange = readWithSarama
	}
	for _, text := range ranges {
		var r offsetRange
		if _, err := fmt.Sscan(strings.ReplaceAll(text, ":", " "), &r.topic, &r.first, &r.last); err != nil {
			return err
		}
		if err := readRange(servers, fetchBytes, r); err != nil {
			return err
		}
	}
	return nil
}

// The readers are not closed, because that waits for their last fetch.

func readWithKafkaGo(servers []string, fetchBytes int, r offsetRange) error {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: servers, Topic: r.topic, MaxBytes: fetchBytes})
	if err := reader.SetOffset(r.first); err != nil {
		return err
	}
	for {
		m, err := reader.ReadMessage(context.Background())
		if err != nil {
			return err
		}
		fmt.Printf("%s %d %x\n", m.Topic, m.Offset, m.Value)
		if m.Offset >= r.last {
			return nil
		}
	}
}

func readWithSarama(servers []string, fetchBytes int, r offsetRange) error {
	config := sarama.NewConfig()
	config.Consumer.IsolationLevel = sarama.ReadCommitted
	if fetchBytes > 0 {
		config.Consumer.Fetch.Default = int32(fetchBytes)
	}
	consumer, err := sarama.NewConsumer(servers, config)
	if err != nil {
		return err
	}
	partition, err := consumer.ConsumePartition(r.topic, 0, r.first)
	if err != nil {
		return err
	}
	for m := range partition.Messages() {
		fmt.Printf("%s %d %x\n", m.Topic, m.Offset, m.Value)
		if m.Offset >= r.last {
			break
		}
	}
	return nil
}
