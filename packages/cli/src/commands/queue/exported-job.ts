// Reads a line of `klamm queue export`, or of the console's export, as a job to add again.

import { Buffer } from 'node:buffer'
import type { JobInfo, JobOptions } from '@klamm/client'
import { jobStates } from '@klamm/protocol/jobs'

export interface JobToAdd {
  readonly name?: string
  readonly data: Buffer
  readonly opts?: JobOptions
  /** Set for a payload that has the fields of an exported job: why it is none. */
  readonly notExported?: string
}

type Exported = JobInfo & { readonly dataEncoding?: unknown; readonly incomplete?: unknown }

type Rule = readonly [test: (value: unknown) => boolean, text: string]

const aString: Rule = [value => typeof value === 'string', 'a string']
const aNumber: Rule = [Number.isFinite, 'a number']

/** The fields by which a line is known as an exported job. */
const required: Readonly<Record<string, Rule>> = {
  id: aString,
  name: aString,
  state: [value => jobStates.some(state => state === value), `one of ${jobStates.join(', ')}`],
  addedAt: aNumber,
  timestamp: aNumber,
  attemptsMade: aNumber,
}

/**
 * `line` must be JSON. Returns undefined if it is not from an export, and a string for a problem.
 * The job gets a new id, because its queue would drop the old one as a duplicate.
 */
export function exportedJob(line: Buffer, followsExport: boolean): JobToAdd | string | undefined {
  if (!followsExport && !line.includes('"attemptsMade"') && !line.includes('"addedAt"'))
    return undefined
  const text = line.toString()
  const job = (JSON.parse(text) ?? {}) as Exported
  const { name, state, data, dataEncoding, key, group, priority, version, headers } = job
  if (followsExport && job.incomplete !== undefined) return 'the end of an incomplete export'
  const [field, rule] =
    Object.entries(required).find(([field, [test]]) => !test(Reflect.get(Object(job), field))) ?? []
  if (rule !== undefined) {
    const missing = Object.keys(required).filter(field => !(field in Object(job)))
    if (missing.length > 1 && !followsExport) return undefined
    return { data: line, notExported: `its ${field} must be ${rule[1]}` }
  }
  if (data === undefined) return 'an exported job without data'
  const runAt = state === 'delayed' ? job.runAt : undefined
  const opts = {
    ...(priority !== 'normal' && { priority }),
    ...job.opts,
    key,
    group,
    version,
    headers,
    runAt,
  }
  if (dataEncoding === undefined) return { name, data: Buffer.from(dataSource(text)), opts }
  if (typeof data !== 'string' || (dataEncoding !== 'utf8' && dataEncoding !== 'base64')) {
    return 'an exported job whose dataEncoding is not utf8 or base64, or whose data is no string'
  }
  return { name, data: Buffer.from(data, dataEncoding), opts }
}

/** The text of the field `data` of a JSON object. Parsing it would round large numbers. */
function dataSource(json: string): string {
  let [depth, start, isData, source] = [0, 0, false, '']
  for (const { 0: token, index } of json.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{}:,]/g)) {
    if (depth === 1 && token === ':') isData = JSON.parse(json.slice(start, index)) === 'data'
    if (depth === 1 && isData && ',}'.includes(token)) source = json.slice(start, index)
    if ('[{'.includes(token)) depth += 1
    if (']}'.includes(token)) depth -= 1
    if (depth === 1 && '{:,'.includes(token)) start = index + 1
  }
  return source.trim()
}
