// An object store under a prefix of an S3 bucket. It needs only PutObject, GetObject, DeleteObject
// and ListObjectsV2, which every S3 service has.

import { type ObjectRange, type ObjectStore, ObjectStoreError } from '@klamm/base/env'
import type { HttpResponse } from '@klamm/base/node'
import { checkKey, missingObject, shortObject } from '../keys.ts'
import type { S3Client } from './s3-client.ts'
import { textsIn } from './xml.ts'

/** Far above the largest manifest. It limits what a wrong endpoint can make us hold. */
const maxObjectBytes = 512 * 1024 * 1024

/** Empty, and never deleted: instances that start together could fail each other's check. */
const probeKey = 'klamm-write-check'

/** Error codes for an unknown header. If another header is meant, the plain put fails too. */
const refusedCondition = /NotImplemented|NotSupported|Unsupported|^Invalid(Argument|Request|Header)/

type PutResult = 'stored' | 'exists' | 'unsupported'

export class S3Store implements ObjectStore {
  readonly location: string
  readonly #client: S3Client
  readonly #prefix: string

  constructor(client: S3Client, prefix: string) {
    this.location = client.target.name
    this.#client = client
    this.#prefix = prefix
  }

  async put(key: string, body: Uint8Array, signal: AbortSignal): Promise<void> {
    const read = ({ status }: HttpResponse) => status < 300 || undefined
    await this.#client.send({ method: 'PUT', key: this.#whole(key), body, read }, signal)
  }

  async putIfAbsent(key: string, body: Uint8Array, signal: AbortSignal): Promise<void> {
    // Reading first keeps an object also in a store that ignores or refuses the condition.
    try {
      await this.get(key, undefined, signal)
      return
    } catch (error) {
      if (!(error instanceof ObjectStoreError && error.code === 'missing')) throw error
    }
    const result = await this.#putConditionally(key, body, signal)
    if (result === 'unsupported') await this.put(key, body, signal)
  }

  async hasConditionalWrites(signal: AbortSignal): Promise<boolean> {
    const put = () => this.#putConditionally(probeKey, new Uint8Array(0), signal)
    // The first put may be the one that creates the object.
    return (await put()) === 'exists' || (await put()) === 'exists'
  }

  async get(key: string, range: ObjectRange | undefined, signal: AbortSignal): Promise<Uint8Array> {
    const { position = 0, length } = range ?? {}
    const read = ({ status, headers, body }: HttpResponse, code: string) => {
      if (code === 'NoSuchKey') throw missingObject(this, key)
      if (length === undefined) return status === 200 ? body : undefined
      if (status === 416) throw shortObject(this, key)
      const [, first, last] = /^bytes (\d+)-(\d+)\//.exec(headers['content-range'] ?? '') ?? []
      const isPart = Number(first) === position && Number(last) + 1 === position + body.length
      // A server may ignore the range.
      if (status !== 200 && !(status === 206 && isPart)) return undefined
      const bytes = body.subarray(status === 200 ? position : 0).subarray(0, length)
      if (bytes.length < length) throw shortObject(this, key)
      return bytes
    }
    const headers =
      length === undefined ? {} : { Range: `bytes=${position}-${position + length - 1}` }
    const request = { key: this.#whole(key), headers, maxResponseBytes: maxObjectBytes, read }
    const bytes = await this.#client.send({ method: 'GET', ...request }, signal)
    return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length)
  }

  async *list(folder: string, signal: AbortSignal): AsyncGenerator<readonly string[]> {
    const prefix = folder === '' ? this.#prefix : `${this.#whole(folder.slice(0, -1))}/`
    let token: string | undefined
    do {
      const after = token === undefined ? {} : { 'continuation-token': token }
      const query = { 'list-type': '2', delimiter: '/', prefix, ...after }
      const read = ({ status, body }: HttpResponse) =>
        status === 200 ? pageOf(body.toString(), prefix, token) : undefined
      const page: Page = await this.#client.send({ method: 'GET', key: '', query, read }, signal)
      if (page.names.length > 0) yield page.names
      token = page.next
    } while (token !== undefined)
  }

  async delete(key: string, signal: AbortSignal): Promise<void> {
    const read = ({ status }: HttpResponse, code: string) =>
      status < 300 || code === 'NoSuchKey' || undefined
    await this.#client.send({ method: 'DELETE', key: this.#whole(key), read }, signal)
  }

  #putConditionally(key: string, body: Uint8Array, signal: AbortSignal): Promise<PutResult> {
    const headers = { 'If-None-Match': '*' }
    const read = ({ status }: HttpResponse, code: string): PutResult | undefined => {
      if (status < 300) return 'stored'
      if (status === 412 || status === 304) return 'exists'
      return status === 501 || refusedCondition.test(code) ? 'unsupported' : undefined
    }
    return this.#client.send({ method: 'PUT', key: this.#whole(key), headers, body, read }, signal)
  }

  #whole(key: string): string {
    return this.#prefix + checkKey(key)
  }
}

interface Page {
  readonly names: readonly string[]
  readonly next: string | undefined
}

/** Undefined for anything but a whole list, which must never pass for an empty or shorter one. */
function pageOf(xml: string, prefix: string, token: string | undefined): Page | undefined {
  const texts = textsIn(xml)
  if (!texts.has('ListBucketResult')) return undefined
  const isTruncated = texts.get('IsTruncated')?.[0] === 'true'
  const next = isTruncated ? texts.get('NextContinuationToken')?.[0] : undefined
  if (isTruncated && (!next || next === token)) return undefined
  const keys = ['Key', 'Prefix'].flatMap(name => texts.get(name) ?? []).filter(key => key !== '')
  if (!keys.every(key => key.startsWith(prefix))) return undefined
  // The empty name is the request's own prefix, or an object that a console made for the folder.
  return { names: keys.map(key => key.slice(prefix.length)).filter(name => name !== ''), next }
}
