// The options of a job in the headers of its record. A wrong `klamm.options` makes a dead letter.
// A wrong single header is only a warning, because a producer may use the name for another purpose.

import { isUtf8 } from 'node:buffer'
import { headerBytes, headerText, jobHeaders, type RecordHeader } from '@klamm/protocol'
import { defaultDedupMs } from '@klamm/protocol/jobs'
import { ownerIn, parseOptions, type RecordOptions, values } from './core/record-options.ts'

export interface HeaderOptions extends RecordOptions {
  /** From the single header. `klamm.rules` overrides it, and `rules` overrides that. */
  readonly priority?: number | undefined
  readonly error?: string | undefined
  readonly warning?: string | undefined
}

/** Headers that look like options, but are none on a queue's topic. */
const lookalike =
  /^klamm\.(jobId|dedupFor|debounce.*|delay|runAt|group|backoff.*|timeout|version|opts?|option|cron)$/i

export function optionsIn(
  headers: readonly RecordHeader[],
  hasId: boolean,
  isOrdered: boolean,
): HeaderOptions {
  const json = headerText(headers, jobHeaders.options)
  const parsed = json === undefined ? {} : parseOptions(json, hasId, isOrdered)
  const options = isText(headers, jobHeaders.options) ? parsed : 'it must be UTF-8'
  if (typeof options === 'string') {
    // The dead letter does not take the id.
    const of = hasId ? ` of job ${headerText(headers, jobHeaders.id)}` : ''
    return {
      ...ownerIn(json ?? ''),
      error: `header ${jobHeaders.options}${of} is invalid: ${options}; got ${json?.slice(0, 500)}`,
    }
  }
  const warnings: string[] = []
  const ignore = (name: string, why: string): undefined => {
    warnings.push(`header ${name.slice(0, 50)} was ignored: ${why}`)
  }
  const single = <T>(name: string, kind: { rule: string; read(value: unknown): T }) => {
    const text = headerText(headers, name)
    if (text === undefined) return undefined
    const value = kind.read(/^-?\d+(\.\d+)?$/.test(text) ? Number(text) : text)
    return (
      value ?? ignore(name, `it must be ${kind.rule}, got ${JSON.stringify(text.slice(0, 50))}`)
    )
  }
  const runAt = options.runAt ?? single(jobHeaders.at, values.runAt)
  const priority = single(jobHeaders.priority, values.priority) || undefined
  let dedup = options.dedup ?? single(jobHeaders.dedup, values.dedupFor)
  if (options.id !== undefined) dedup ??= defaultDedupMs
  else if (!hasId && headerText(headers, jobHeaders.id) !== undefined) {
    dedup = ignore(jobHeaders.id, 'it must have 1 to 1024 characters')
  } else if (!hasId && dedup !== undefined) {
    dedup = ignore(jobHeaders.dedup, `it requires the header ${jobHeaders.id}`)
  } else if (dedup !== undefined && !isText(headers, jobHeaders.id)) {
    warnings.push(`the job was not deduplicated or debounced: ${jobHeaders.id} must be UTF-8`)
    dedup = undefined
  }
  const debounce = dedup === undefined ? undefined : options.debounce
  const stray = headers.find(({ key }) => lookalike.test(key))
  if (stray) ignore(stray.key, `the options of a job are the JSON in ${jobHeaders.options}`)
  return { ...options, runAt, priority, dedup, debounce, warning: warnings.join('; ') || undefined }
}

/** Different invalid bytes are read as the same character, which would make two ids one. */
function isText(headers: readonly RecordHeader[], name: string): boolean {
  const bytes = headerBytes(headers, name)
  return bytes === undefined || isUtf8(bytes)
}
