// Shopify/sarama. By default it assumes Kafka 1.0, and never asks a broker for its versions.
package main

import (
	"context"
	"fmt"

	"github.com/Shopify/sarama"
)

// The topic "configured" exists.
func saramaTopics(broker string) {
	admin := must(sarama.NewClusterAdmin([]string{broker}, sarama.NewConfig()))
	defer admin.Close()
	listed := must(admin.ListTopics())["configured"]
	_, hasDefault := listed.ConfigEntries["cleanup.policy"]
	fmt.Println("listed", listed.NumPartitions, *listed.ConfigEntries["retention.ms"], hasDefault)
	resource := sarama.ConfigResource{Type: sarama.TopicResource, Name: "configured"}
	for _, name := range []string{"retention.ms", "cleanup.policy"} {
		resource.ConfigNames = []string{name}
		entry := must(admin.DescribeConfig(resource))[0]
		fmt.Println(entry.Name, entry.Value, entry.Default)
	}
	fmt.Println("log directories", len(must(admin.DescribeLogDirs([]int32{1}))[1]))
	check(admin.CreateTopic("brief", &sarama.TopicDetail{NumPartitions: 1, ReplicationFactor: 1}, false))
	check(admin.DeleteTopic("brief"))
}

// Sends a record to the topic "orders", and lets a new member of a group read one. It does so twice.
func saramaGroup(broker string) {
	config := sarama.NewConfig()
	config.Producer.Return.Successes = true
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	producer := must(sarama.NewSyncProducer([]string{broker}, config))
	defer producer.Close()
	for _, value := range []string{"first", "second"} {
		_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: "orders", Value: sarama.StringEncoder(value)})
		check(err)
		group := must(sarama.NewConsumerGroup([]string{broker}, "billing", config))
		check(group.Consume(context.Background(), []string{"orders"}, readOne{}))
		check(group.Close())
	}
	admin := must(sarama.NewClusterAdmin([]string{broker}, config))
	defer admin.Close()
	offsets := must(admin.ListConsumerGroupOffsets("billing", nil))
	fmt.Println("committed", offsets.GetBlock("orders", 0).Offset)
	fmt.Println(must(admin.ListConsumerGroups())["billing"], must(admin.DescribeConsumerGroups([]string{"billing"}))[0].State)
}

type readOne struct{}

func (readOne) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (readOne) Cleanup(sarama.ConsumerGroupSession) error { return nil }
func (readOne) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	message := <-claim.Messages()
	fmt.Println("read", string(message.Value))
	session.MarkMessage(message, "")
	return nil
}

// Logs in with SaslHandshake v0. The topic "shared" has a prefixed ACL, which v0 cannot express.
func saramaAcls(broker string) {
	config := sarama.NewConfig()
	config.Net.SASL.Enable = true
	config.Net.SASL.User = "admin"
	config.Net.SASL.Password = "secret"
	admin := must(sarama.NewClusterAdmin([]string{broker}, config))
	defer admin.Close()
	name := "shared"
	acl := sarama.Acl{Principal: "User:bob", Host: "*", Operation: sarama.AclOperationRead, PermissionType: sarama.AclPermissionAllow}
	check(admin.CreateACL(sarama.Resource{ResourceType: sarama.AclResourceTopic, ResourceName: name}, acl))
	filter := sarama.AclFilter{ResourceType: sarama.AclResourceTopic, ResourceName: &name, Operation: sarama.AclOperationAny, PermissionType: sarama.AclPermissionAny}
	// The broker that sarama asks may not have the new ACL yet.
	var listed []sarama.ResourceAcls
	for len(listed) == 0 {
		listed = must(admin.ListAcls(filter))
	}
	for _, resource := range listed {
		fmt.Println("listed", resource.ResourceName, resource.Acls[0].Principal)
	}
	for _, deleted := range must(admin.DeleteACL(filter, false)) {
		fmt.Println("deleted", deleted.ResourceName, deleted.Principal)
	}
}

// Tries to send a record in the format of Kafka 0.10, with retries.
func saramaOldRecords(broker string) {
	config := sarama.NewConfig()
	config.ClientID = "legacy"
	config.Version = sarama.V0_10_2_0
	config.Producer.Return.Successes = true
	producer := must(sarama.NewSyncProducer([]string{broker}, config))
	defer producer.Close()
	_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: "configured", Value: sarama.StringEncoder("old")})
	fmt.Println("refused", err != nil)
}
