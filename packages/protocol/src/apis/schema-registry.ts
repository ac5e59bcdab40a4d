// SchemaRegistry (key 10013, Klamm's own): requests and responses in every version.

import { apiSchema, array, bytes, int16, type Message, nullableString, string } from '../schema.ts'

/** A broker forwards a request of the schema registry's REST API to the leader of `_schemas`. */
export const SchemaRegistry = apiSchema({
  name: 'SchemaRegistry',
  versions: [0, 0],
  request: {
    method: string(),
    /** The path with its query. */
    url: string(),
    body: bytes(),
    /** The client, whom the forwarding broker has authenticated. */
    principalType: string(),
    user: string(),
    alias: nullableString(),
    remoteAddress: string(),
  },
  response: {
    errorCode: int16(),
    /** The HTTP status. */
    status: int16(),
    body: bytes(),
    /** For a look-up by id, the subjects that have the schema. */
    subjects: array(string()),
  },
})

export interface SchemaRegistryRequest extends Message<typeof SchemaRegistry.request> {}
export interface SchemaRegistryResponse extends Message<typeof SchemaRegistry.response> {}
