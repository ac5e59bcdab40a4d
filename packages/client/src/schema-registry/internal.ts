// @klamm/client/internal/schema-registry: what the console and the CLI use to show records.

export { type DecodedRecord, RecordDecoder } from './record-decoder.ts'
export { schemaIdIn } from './wire-format.ts'
