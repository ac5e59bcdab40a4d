// `klamm/kafkajs`: the KafkaJS-compatible API.

export * from '@klamm/client/kafkajs'
