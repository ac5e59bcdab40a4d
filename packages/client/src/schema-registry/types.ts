// Schemas as a registry's REST API describes them.

/** The format of a schema. `JSON` is JSON Schema. */
export type SchemaType = 'AVRO' | 'JSON' | 'PROTOBUF'

/** Which changes a subject accepts. */
export type CompatibilityLevel =
  | 'NONE'
  | 'BACKWARD'
  | 'BACKWARD_TRANSITIVE'
  | 'FORWARD'
  | 'FORWARD_TRANSITIVE'
  | 'FULL'
  | 'FULL_TRANSITIVE'

/** A registered schema that another one uses. */
export interface SchemaReference {
  /** The full name of an Avro type, the file name in a Protobuf import, or a `$ref`. */
  readonly name: string
  readonly subject: string
  readonly version: number
}

/** A schema to register, look up or check. */
export interface SchemaInput {
  /** Default: `AVRO`. */
  readonly schemaType?: SchemaType | undefined
  /** The text, or for Avro and JSON Schema also the object. */
  readonly schema: string | object
  readonly references?: readonly SchemaReference[] | undefined
}

/** A schema as the registry has it. */
export interface RegisteredSchema {
  readonly id: number
  readonly schemaType: SchemaType
  readonly schema: string
  readonly references: readonly SchemaReference[]
}

/** One version of a subject. */
export interface SubjectVersion extends RegisteredSchema {
  readonly subject: string
  readonly version: number
}

/** Whether a subject would accept a schema. */
export interface CompatibilityResult {
  readonly isCompatible: boolean
  /** The reasons why not. */
  readonly messages: readonly string[]
}

/** Options of look-ups in a schema registry. */
export interface SchemaLookupOptions {
  /** Whether soft-deleted subjects and versions count. Default: false. */
  readonly deleted?: boolean | undefined
}
