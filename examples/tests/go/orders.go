// Package orders is the program under test. It knows nothing of Klamm.
package orders

import (
	"context"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

func connect(options ...kgo.Opt) (*kgo.Client, error) {
	brokers := strings.Split(os.Getenv("KAFKA_BROKERS"), ",")
	return kgo.NewClient(append(options, kgo.SeedBrokers(brokers...))...)
}

// Place returns when the cluster has stored the order.
func Place(ctx context.Context, order string) error {
	client, err := connect()
	if err != nil {
		return err
	}
	defer client.Close()
	return client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte(order)}).FirstErr()
}

// BillNext charges the next order, and only then commits it.
func BillNext(ctx context.Context, charge func(order string)) error {
	client, err := connect(
		kgo.ConsumerGroup("billing"),
		kgo.ConsumeTopics("orders"),
		kgo.DisableAutoCommit(),
	)
	if err != nil {
		return err
	}
	defer client.Close()
	for {
		fetches := client.PollRecords(ctx, 1)
		if err := fetches.Err(); err != nil {
			return err
		}
		if records := fetches.Records(); len(records) > 0 {
			charge(string(records[0].Value))
			return client.CommitRecords(ctx, records...)
		}
	}
}
