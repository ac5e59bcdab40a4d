// Turns a record that a Kafka producer has sent to a store's topic into a job. A record that cannot
// be one becomes a dead job with the reason, because its producer has been told that it is stored.

import { Buffer, isUtf8 } from 'node:buffer'
import { murmur2 } from '@klamm/base'
import {
  headerInteger,
  headerText,
  jobHeaders,
  maxJobIdBytes,
  type RecordHeader,
  textHeader,
} from '@klamm/protocol'
import {
  binaryKeyPrefix,
  givenIdHeader,
  type JobHeader,
  type JobRules,
  jobLimits,
} from '@klamm/protocol/jobs'
import type { Partition } from '../../partition/partition.ts'
import type { ProducedJob } from '../state/adapters.ts'
import type { StoreRules } from '../state/store.ts'
import { rulesShape } from './core/requests.ts'
import { refusalOf } from './core/shapes.ts'
import { type HeaderOptions, optionsIn } from './option-headers.ts'

export interface ProducedRecord {
  readonly offset: number
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly headers: readonly RecordHeader[]
  readonly timestamp: number
  readonly problem?: string
}

type KeyRules = Pick<StoreRules, 'isOrdered' | 'hasState'>

const interpreted: ReadonlySet<string> = new Set([
  jobHeaders.id,
  jobHeaders.name,
  jobHeaders.rules,
  jobHeaders.priority,
  jobHeaders.attempts,
  jobHeaders.partitions,
  jobHeaders.dedup,
  jobHeaders.runMissed,
])

/** Only a compressed batch or a raised `max.message.bytes` allows such a record. */
const maxRecordBytes = 16 * 1024 * 1024

/** Only a topic that does not validate records can hold such a batch. */
export function unreadableBatch(value: Uint8Array, offset: number, error: Error): ProducedRecord {
  const problem = `the record batch cannot be read: ${error.message}`
  return { offset, key: null, value, timestamp: -1, headers: [], problem }
}

export function producedJobOf(
  { topicName, partitionIndex }: Pick<Partition, 'topicName' | 'partitionIndex'>,
  record: ProducedRecord,
  queue: KeyRules,
): ProducedJob {
  const { offset, value, headers, timestamp, problem } = record
  const givenId = headerText(headers, jobHeaders.id)
  const isIdValid = givenId !== undefined && givenId !== '' && givenId.length <= maxJobIdBytes
  const partitions = headerInteger(headers, jobHeaders.partitions) || undefined
  const options = optionsIn(headers, isIdValid, queue.isOrdered)
  const key = options.key === undefined ? record.key : Buffer.from(options.key)
  const rules = rulesOf(record, options, queue)
  const bytes = sizeOf({ key, value, headers })
  const fits = bytes <= maxRecordBytes
  const tooLarge = `the record has ${bytes} bytes, but a job may have ${maxRecordBytes}`
  const invalid = typeof rules === 'string' ? rules : options.error
  const error = problem ?? (fits ? invalid : tooLarge)
  // A dead letter keeps its options for the reader. It must not replace a job, or be dropped.
  const { id, runAt, delayMs, dedup, debounce, warning }: HeaderOptions = error ? {} : options
  const isKept = ({ key }: RecordHeader): boolean =>
    key === jobHeaders.options ? error !== undefined : !interpreted.has(key)
  const others = fits ? headers.filter(isKept) : []
  const hasId = isIdValid && options.error === undefined
  const lostId = error && (options.id ?? (isIdValid && !hasId && givenId))
  if (lostId) others.push(textHeader(givenIdHeader, lostId))
  const job = {
    id: id ?? (hasId ? givenId : `${topicName}-${partitionIndex}-${offset}`),
    name: headerText(headers, jobHeaders.name)?.slice(0, jobLimits.labelLength) ?? '',
    rules: typeof rules === 'string' ? undefined : rules,
    data: fits ? base64Of(value) : null,
    key: (fits && base64Of(key)) || undefined,
    headers: others.length > 0 ? others.map(headerOf) : undefined,
    runAt,
    dedup,
    debounce,
  }
  const hasOptions = headers.some(
    ({ key }) => key === jobHeaders.rules || key === jobHeaders.options,
  )
  return {
    job,
    offset,
    partitions,
    attemptsMade: Math.min(headerInteger(headers, jobHeaders.attempts) || 0, jobLimits.attempts),
    timestamp,
    delayMs,
    error,
    warning,
    isFromOldClient: isIdValid && !hasOptions,
    run: error === undefined && hasId ? runOf(givenId, headers) : undefined,
  }
}

function runOf(id: string, headers: readonly RecordHeader[]): ProducedJob['run'] {
  const missed = headerText(headers, jobHeaders.runMissed)
  if (missed !== 'once' && missed !== 'skip') return undefined
  return { schedule: id.replace(/:\d+$/, ''), missed }
}

export function sizeOf(record: Pick<ProducedRecord, 'key' | 'value' | 'headers'>): number {
  let bytes = (record.key?.length ?? 0) + (record.value?.length ?? 0)
  for (const { key, value } of record.headers) bytes += key.length + (value?.length ?? 0) + 8
  return bytes
}

function rulesOf(
  { key, headers }: ProducedRecord,
  options: HeaderOptions,
  { isOrdered, hasState }: KeyRules,
): JobRules | string | undefined {
  const text = headerText(headers, jobHeaders.rules)
  let rules: JobRules | undefined
  if (text !== undefined) {
    try {
      rules = JSON.parse(text) as JobRules
    } catch {
      return `header ${jobHeaders.rules} must be JSON`
    }
    const refusal = refusalOf(rulesShape, rules, `header ${jobHeaders.rules}`)
    if (refusal !== undefined) return refusal.message
  }
  if (options.priority !== undefined) rules = { priority: options.priority, ...rules }
  if (options.rules !== undefined) rules = { ...rules, ...options.rules }
  if (!isOrdered || key === null || rules?.group !== undefined) return rules
  const group = hasState ? stateKeyOf(key) : orderKeyOf(key)
  if (group.length <= jobLimits.labelLength) return { group, ...rules }
  const limits = `${jobLimits.labelLength} characters, or ${maxBinaryKeyBytes} bytes that are not text`
  return `the record's key has ${key.length} bytes, but a key with state may have ${limits}`
}

const maxBinaryKeyBytes = (jobLimits.labelLength - binaryKeyPrefix.length) / 2

/** Two keys must never share their state, so none is hashed. */
function stateKeyOf(key: Uint8Array): string {
  const bytes = Buffer.from(key.buffer, key.byteOffset, key.length)
  return key.length > 0 && isUtf8(bytes)
    ? bytes.toString()
    : binaryKeyPrefix + bytes.toString('hex')
}

/** Keys that are not short texts get a hash. Two that collide merely wait for each other. */
function orderKeyOf(key: Uint8Array): string {
  const text = Buffer.from(key.buffer, key.byteOffset, key.length).toString()
  const isPlain = text !== '' && text.length <= jobLimits.labelLength && !text.includes('\ufffd')
  return isPlain ? text : `${text.slice(0, 100)}#${(murmur2(key) >>> 0).toString(16)}`
}

function headerOf({ key, value }: RecordHeader): JobHeader {
  return [key, base64Of(value)]
}

function base64Of(bytes: Uint8Array | null): string | null {
  return bytes && Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('base64')
}
