// `klamm/schema-registry`: a client of any schema registry, and serdes that use it.

export { SchemaRegistryError } from './errors.ts'
export type { SchemaRegistryAuth, SchemaRegistryOptions } from './options.ts'
export { SchemaRegistry } from './registry.ts'
export {
  avro,
  jsonSchema,
  type ProtobufSerdeOptions,
  protobuf,
  type SchemaSerdeOptions,
} from './serdes.ts'
export type {
  CompatibilityLevel,
  CompatibilityResult,
  RegisteredSchema,
  SchemaInput,
  SchemaLookupOptions,
  SchemaReference,
  SchemaType,
  SubjectVersion,
} from './types.ts'
