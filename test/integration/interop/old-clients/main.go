// Runs one scenario with a client that sends request versions which Kafka 4.0 removed, and prints
// what the client saw. The arguments are the scenario and a broker's address. Any error is fatal.
package main

import (
	"log"
	"os"
)

var scenarios = map[string]func(broker string){
	"sarama-topics": saramaTopics,
	"sarama-group":  saramaGroup,
	"sarama-acls":   saramaAcls,
	"sarama-0.10":   saramaOldRecords,
	"kafka-go":      kafkaGo,
}

func main() {
	scenarios[os.Args[1]](os.Args[2])
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
