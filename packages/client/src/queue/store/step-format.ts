// How the values of steps and signals, and the errors of steps, are stored: as JSON, or through the
// queue's serializer `steps`. Each says which, so a job may have both.

import { Buffer } from 'node:buffer'
import { type Base64, type ClaimedJob, type JobStep, jobLimits } from '@klamm/protocol/jobs'
import { KafkaError } from '../../errors.ts'
import { allPrepared, type Preparing } from '../../serde/prepare.ts'
import { ifOutage } from '../backend/preparing.ts'
import { maxPayloadBytes } from '../common/limits.ts'
import type { Payloads } from '../payloads/records.ts'

/** Comes before the serializer's bytes. No JSON begins with it, and in base64 it is `/`. */
const marker = Buffer.of(0xff)

function isSerialized(text: string | undefined): text is Base64 {
  return text?.startsWith('/') === true
}

export class StepFormat {
  /** Undefined without the queue option `steps`. */
  readonly serde: Payloads<unknown> | undefined
  readonly #json: Payloads<unknown>

  constructor(json: Payloads<unknown>, serde: Payloads<unknown> | undefined) {
    this.#json = json
    this.serde = serde
  }

  /** Throws ERR_SERIALIZATION or MESSAGE_TOO_LARGE. */
  encode(value: unknown, job: string): Uint8Array {
    if (this.serde === undefined || value === undefined) return this.#json.encode(value, job)
    return Buffer.concat([marker, this.serde.encode(value, job, maxPayloadBytes - marker.length)])
  }

  /** Throws ERR_SERIALIZATION. */
  decode(bytes: Uint8Array | null, job: string): unknown {
    if (bytes === null || bytes[0] !== marker[0]) return this.#json.decode(bytes, job)
    if (this.serde !== undefined) return this.serde.decode(bytes.subarray(marker.length), job)
    const problem = `a step or signal of job ${job} was stored with a serializer`
    const advice = 'open the queue with the option steps, or define it with serializer'
    throw new KafkaError('ERR_SERIALIZATION', `${problem}; ${advice}`)
  }

  get prepares(): boolean {
    return this.serde !== undefined && (this.serde.preparesEncoding || this.serde.preparesDecoding)
  }

  /** What a worker waits for before it starts a job. A permanent failure shows at the step. */
  prepareJob({ steps = [], validations = [] }: ClaimedJob): Preparing {
    const followed = steps.flatMap(step => step.followed ?? [])
    const failures = followed.flatMap(each => [each, ...(each.refused ?? [])])
    const others = [...validations, ...failures.flatMap(({ thrown }) => thrown ?? [])]
    const values = [...steps, ...others.map(value => ({ kind: 'run' as const, value }))]
    const all = [this.serde?.prepareEncoding(), this.prepareDecoding(values)]
    return allPrepared(all.map(each => each?.catch(ifOutage)))
  }

  /** Call before the values or errors of these steps are decoded. */
  prepareDecoding(steps: readonly Pick<JobStep, 'kind' | 'value' | 'thrown'>[] = []): Preparing {
    const { serde } = this
    if (!serde?.preparesDecoding) return undefined
    const texts = steps.map(({ kind, value, thrown }) => thrown ?? (kind === 'invoke' ? '' : value))
    const all = texts.filter(isSerialized).map(text => Buffer.from(text, 'base64'))
    return allPrepared(all.map(bytes => serde.prepareDecoding(bytes.subarray(marker.length))))
  }

  /** For a queue with a serializer, which gets a string. Undefined if the result is too long. */
  encodeThrown(thrown: string, job: string): Base64 | undefined {
    const text = Buffer.from(this.encode(thrown, job)).toString('base64')
    return text.length <= jobLimits.thrownLength ? text : undefined
  }

  /** Throws ERR_SERIALIZATION. */
  withThrown<Step extends Pick<JobStep, 'thrown'>>(step: Step, job: string): Step {
    if (!isSerialized(step.thrown)) return step
    return { ...step, thrown: String(this.decode(Buffer.from(step.thrown, 'base64'), job)) }
  }
}
