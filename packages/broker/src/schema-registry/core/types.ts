// The registry's vocabulary, and the records of its topic.

export const schemaTypes = ['AVRO', 'JSON', 'PROTOBUF'] as const
export type SchemaType = (typeof schemaTypes)[number]

export const levels = [
  'NONE',
  'BACKWARD',
  'BACKWARD_TRANSITIVE',
  'FORWARD',
  'FORWARD_TRANSITIVE',
  'FULL',
  'FULL_TRANSITIVE',
] as const

export const policies = ['STRICT', 'LENIENT'] as const

/** READONLY_OVERRIDE, as the global mode, overrides the modes of subjects. */
export const modes = ['READWRITE', 'READONLY', 'READONLY_OVERRIDE', 'IMPORT'] as const
export type Mode = (typeof modes)[number]

/** Ids and versions are signed 32-bit integers. */
export const maxNumber = 2 ** 31 - 1

export interface Config {
  readonly compatibilityLevel?: (typeof levels)[number]
  readonly compatibilityPolicy?: (typeof policies)[number]
  readonly normalize?: boolean
}

export interface Reference {
  /** What the schema's text calls the other schema: a type name, a file name or a URL. */
  readonly name: string
  readonly subject: string
  readonly version: number
}

/** What an id stands for. */
export interface Definition {
  readonly schemaType: SchemaType
  readonly schema: string
  readonly references: readonly Reference[]
  /** The JSON of an object with `metadata` and `ruleSet`, which are stored but have no effect. */
  readonly annotations: string | undefined
}

export interface SchemaRecord extends Definition {
  readonly id: number
  readonly deleted: boolean
  /** Equal for schemas that mean the same. Undefined if it must be computed from the text. */
  readonly fingerprint: string | undefined
  /** The JSON of an object with the fields that another registry has written. */
  readonly unknownFields: string | undefined
}

/** The subject of global configs and modes. */
export type Scope = string | null

/** A record without a value is a tombstone. */
export type RegistryRecord = (
  | {
      readonly kind: 'schema'
      readonly subject: string
      readonly version: number
      readonly value: SchemaRecord | undefined
    }
  | { readonly kind: 'config'; readonly subject: Scope; readonly value: Config | undefined }
  | { readonly kind: 'mode'; readonly subject: Scope; readonly value: Mode | undefined }
  /** Soft-deletes the versions up to `value` that precede the record. */
  | { readonly kind: 'deleteSubject'; readonly subject: string; readonly value: number | undefined }
  /** Removes soft-deleted versions. Only Confluent's registry writes it. */
  | { readonly kind: 'clearSubject'; readonly subject: Scope; readonly value: true | undefined }
  /** Keeps the ids of permanently deleted schemas from being given out again. */
  | { readonly kind: 'highestId'; readonly value: number | undefined }
) & {
  /** The text of the record's key, if another registry has spelled it differently. */
  readonly foreignKey?: string | undefined
}

/** What a request does: the records to append, and the response to send when they are committed. */
export interface Decision {
  readonly records?: readonly RegistryRecord[]
  /** Sent as JSON. */
  readonly body: unknown
  /** Set if `body` is JSON or text already. */
  readonly isRaw?: boolean
  /** Set for a look-up by id: the subjects that have the schema. */
  readonly subjects?: readonly string[]
}
