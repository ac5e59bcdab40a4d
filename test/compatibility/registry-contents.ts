// The topic `_schemas` of a recorded release (0.3.0 and later), through the registry's REST API.

import assert from 'node:assert/strict'

export async function callRegistry(
  url: string,
  line: string,
  body?: object,
): Promise<Record<string, unknown>> {
  const [method = '', path = ''] = line.split(' ')
  const headers = { 'content-type': 'application/vnd.schemaregistry.v1+json' }
  const init = { method, headers, ...(body && { body: JSON.stringify(body) }) }
  const response = await fetch(`${url}${path}`, init)
  const text = await response.text()
  assert.ok(response.ok, `${line}: ${text}`)
  return JSON.parse(text)
}

export function avroRecord(name: string, ...fields: readonly object[]): { schema: string } {
  return { schema: JSON.stringify({ type: 'record', name, fields }) }
}

const id = { name: 'id', type: 'string' }

export const secondOrder = avroRecord('Order', id, { name: 'cents', type: 'long', default: 0 })

/** The id of the last schema that `fillRegistry` registers, and then deletes permanently. */
export const highestSchemaId = 7

export async function fillRegistry(url: string): Promise<void> {
  const register = (subject: string, body: object) =>
    callRegistry(url, `POST /subjects/${subject}/versions`, body)
  await register('orders-value', avroRecord('Order', id))
  await register('orders-value', secondOrder)
  const references = [{ name: 'Order', subject: 'orders-value', version: 1 }]
  await register('carts-value', { ...avroRecord('Cart', { name: 'o', type: 'Order' }), references })
  const proto = 'syntax = "proto3";\nmessage Click { string page = 1; }'
  await register('clicks-value', { schemaType: 'PROTOBUF', schema: proto })
  await register('notes-value', { schemaType: 'JSON', schema: '{"type":"object"}' })
  await register('hidden-value', avroRecord('Hidden', id))
  assert.equal((await register('gone-value', avroRecord('Gone', id))).id, highestSchemaId)
  await callRegistry(url, 'DELETE /subjects/hidden-value')
  await callRegistry(url, 'DELETE /subjects/gone-value')
  await callRegistry(url, 'DELETE /subjects/gone-value?permanent=true')
  await callRegistry(url, 'PUT /config/orders-value', { compatibility: 'FULL' })
  await callRegistry(url, 'PUT /mode/notes-value', { mode: 'READONLY' })
}

export async function registryContents(url: string): Promise<unknown> {
  const paths = ['/subjects', '/schemas?deleted=true', '/config/orders-value', '/mode/notes-value']
  const contents: Record<string, unknown> = {}
  for (const path of paths) contents[path] = await callRegistry(url, `GET ${path}`)
  return contents
}
