// Prints the ACLs, and then copies a topic until it is killed. Arguments: SERVERS CA_FILE USER PASSWORD GROUP SOURCE TARGET
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/Shopify/sarama"
	"github.com/xdg-go/scram"
)

func main() {
	sarama.Logger = log.Default()
	servers, group, source, target := strings.Split(os.Args[1], ","), os.Args[5], os.Args[6], os.Args[7]
	config := configure(os.Args[2], os.Args[3], os.Args[4])

	client := must(sarama.NewClient(servers, config))
	everything := sarama.AclFilter{
		ResourceType:              sarama.AclResourceAny,
		ResourcePatternTypeFilter: sarama.AclPatternAny,
		Operation:                 sarama.AclOperationAny,
		PermissionType:            sarama.AclPermissionAny,
	}
	// ClusterAdmin.ListAcls of Sarama 1.22 always sends version 0, which Kafka 4.0 has removed.
	request := &sarama.DescribeAclsRequest{Version: 1, AclFilter: everything}
	for _, resource := range must(must(client.Controller()).DescribeAcls(request)).ResourceAcls {
		for _, acl := range resource.Acls {
			fmt.Println(resource.ResourceType, resource.ResourceName, acl.Principal, acl.Host, acl.Operation, acl.PermissionType)
		}
	}
	client.Close()

	handler := &copier{producer: must(sarama.NewSyncProducer(servers, config)), target: target}
	consumer := must(sarama.NewConsumerGroup(servers, group, config))
	for {
		if err := consumer.Consume(context.Background(), []string{source}, handler); err != nil {
			log.Print("joining the group again after: ", err)
			time.Sleep(time.Second)
		}
	}
}

func configure(caFile, user, password string) *sarama.Config {
	config := sarama.NewConfig()
	config.Version = sarama.MaxVersion
	config.Net.TLS.Enable = true
	config.Net.TLS.Config = &tls.Config{RootCAs: x509.NewCertPool()}
	config.Net.TLS.Config.RootCAs.AppendCertsFromPEM(must(os.ReadFile(caFile)))
	config.Net.SASL.Enable = true
	config.Net.SASL.Mechanism = sarama.SASLTypeSCRAMSHA512
	config.Net.SASL.User = user
	config.Net.SASL.Password = password
	config.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &scramClient{} }
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	// Without this, Sarama 1.22 sends version 1 of OffsetCommit, which Kafka 4.0 has removed.
	config.Consumer.Offsets.Retention = 24 * time.Hour
	config.Producer.Partitioner = sarama.NewManualPartitioner
	config.Producer.Return.Successes = true
	// Sarama demands the next two settings of an idempotent producer.
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Net.MaxOpenRequests = 1
	return config
}

// copier skips the records that the group delivers again, so that only the producer could cause a duplicate.
type copier struct {
	producer sarama.SyncProducer
	target   string
	copied   sync.Map // the last offset of each partition
}

func (*copier) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (*copier) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (c *copier) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		if last, found := c.copied.Load(message.Partition); !found || message.Offset > last.(int64) {
			c.send(message)
			c.copied.Store(message.Partition, message.Offset)
		}
		session.MarkMessage(message, "")
	}
	return nil
}

func (c *copier) send(message *sarama.ConsumerMessage) {
	record := &sarama.ProducerMessage{
		Topic:     c.target,
		Partition: message.Partition,
		Timestamp: message.Timestamp,
		Key:       sarama.ByteEncoder(message.Key),
		Value:     sarama.ByteEncoder(message.Value),
	}
	for _, header := range message.Headers {
		record.Headers = append(record.Headers, *header)
	}
	if _, _, err := c.producer.SendMessage(record); err != nil {
		log.Fatal("a send has failed: ", err)
	}
}

type scramClient struct{ *scram.ClientConversation }

func (c *scramClient) Begin(user, password, authzID string) error {
	c.ClientConversation = must(scram.SHA512.NewClient(user, password, authzID)).NewConversation()
	return nil
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return value
}
