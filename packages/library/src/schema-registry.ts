// `klamm/schema-registry`: serdes for Avro, Protobuf and JSON Schema.

export * from '@klamm/client/schema-registry'
