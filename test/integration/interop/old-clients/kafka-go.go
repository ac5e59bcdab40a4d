// segmentio/kafka-go. Its Conn sends fixed versions of most requests, whatever a broker advertises.
package main

import (
	"context"
	"fmt"
	"time"

	kafka "github.com/segmentio/kafka-go"
)

// The topic "events" exists. Sends a record to it, and lets a new member of a group read one, twice.
func kafkaGo(broker string) {
	conn := must(kafka.Dial("tcp", broker))
	defer conn.Close()
	check(conn.CreateTopics(kafka.TopicConfig{Topic: "made", NumPartitions: 2, ReplicationFactor: 3}))
	check(conn.CreateTopics(kafka.TopicConfig{Topic: "gone", NumPartitions: 1, ReplicationFactor: 1}))
	check(conn.DeleteTopics("gone"))
	fmt.Println(conn.DeleteTopics("gone") == kafka.UnknownTopicOrPartition)
	fmt.Println(conn.CreateTopics(kafka.TopicConfig{Topic: "wide", NumPartitions: 1, ReplicationFactor: 9}) == kafka.InvalidReplicationFactor)

	ctx := context.Background()
	writer := kafka.Writer{Addr: kafka.TCP(broker), Topic: "events", BatchSize: 1, RequiredAcks: kafka.RequireAll}
	defer writer.Close()
	for _, value := range []string{"first", "second"} {
		check(writer.WriteMessages(ctx, kafka.Message{Value: []byte(value)}))
		// A reader closes only when its fetch has returned.
		reader := kafka.NewReader(kafka.ReaderConfig{Brokers: []string{broker}, GroupID: "audit", Topic: "events", MaxWait: time.Second})
		fmt.Println("read", string(must(reader.ReadMessage(ctx)).Value))
		check(reader.Close())
	}
}
