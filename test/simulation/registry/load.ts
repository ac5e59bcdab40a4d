// Clients that register, delete, configure and read on random brokers. Each answer must be true of
// a state that was committed while its request was in progress (REG-3).

import { Buffer } from 'node:buffer'
import type { Random } from '@klamm/base'
import type { Clock } from '@klamm/base/env'
import { levels } from '../../../packages/broker/src/schema-registry/core/types.ts'
import { demand } from '../violation.ts'
import { type History, levelOf, liveVersions, meaningOf, type State } from './history.ts'

export interface Answer {
  readonly status: number
  // biome-ignore lint/suspicious/noExplicitAny: the checkers read whatever the API returns
  readonly body: any
}

/** Resolves with undefined if the broker is down, or does not answer in time. */
export type Ask = (brokerId: number, line: string, body?: Uint8Array) => Promise<Answer | undefined>

interface Request {
  readonly line: string
  readonly body?: object
  readonly isTrue: (answer: Answer, state: State) => boolean
}

export const subjects = ['a-value', 'b-value', 'c-value']

/** The subject of the record that the others may refer to. */
const partSubject = 'part'

export interface LoadOptions {
  readonly clock: Clock
  readonly random: Random
  readonly ask: Ask
  /** Brings the history up to date and returns it. */
  readonly history: () => History
}

export class Load {
  answers = 0
  failure: unknown
  /** The brokers that get only reads. */
  readOnlyBrokers: readonly number[] = []
  readonly #options: LoadOptions
  readonly #clients: Promise<void>[] = []
  #isStopped = false
  #lastRegistration: Request | undefined

  constructor(options: LoadOptions) {
    this.#options = options
  }

  /** Each broker has clients of its own, so that one that is cut off is still asked. */
  start(brokerIds: readonly number[]): void {
    for (const id of [...brokerIds, ...brokerIds, ...brokerIds]) {
      const isReader = this.#clients.length < brokerIds.length
      const client = this.#run(id, isReader).catch(error => {
        this.failure ??= error
      })
      this.#clients.push(client)
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#clients)
  }

  async #run(brokerId: number, isReader: boolean): Promise<void> {
    const { clock, random, ask, history } = this.#options
    while (!this.#isStopped) {
      await clock.sleep(random.pick([0, 5, 200]) + random.below(20))
      const { line, body, isTrue } =
        isReader || this.readOnlyBrokers.includes(brokerId) ? this.#read() : this.#change()
      const first = history().states.length - 1
      const answer = await ask(brokerId, line, body && Buffer.from(JSON.stringify(body)))
      const detail = () => `broker ${brokerId} answered ${line} with ${JSON.stringify(answer)}`
      demand('REG-3', answer?.body.error_code !== 500, detail)
      if (answer === undefined || answer.status >= 500) continue
      this.answers += 1
      const states = history().states.slice(first)
      demand(
        'REG-3',
        states.some(state => isTrue(answer, state)),
        detail,
      )
    }
  }

  #read(): Request {
    const { random, history } = this.#options
    const subject = random.pick(subjects)
    if (random.chance(0.5)) {
      const id = Math.max(1, Math.max(0, ...history().meanings.keys()) + 1 - random.below(4))
      return {
        line: `GET /schemas/ids/${id}`,
        isTrue: ({ status, body }, { versions }) => {
          if (status !== 200) return !versions.some(each => each.id === id)
          const meaning = history().meanings.get(id)
          demand('REG-1', meaningOf(body) === meaning, () => `id ${id} read as ${meaningOf(body)}`)
          return true
        },
      }
    }
    if (random.chance(0.3)) {
      return {
        line: `GET /config/${subject}?defaultToGlobal=true`,
        isTrue: ({ body }, state) => body.compatibilityLevel === levelOf(state, subject),
      }
    }
    return {
      line: `GET /subjects/${subject}/versions/latest`,
      isTrue: ({ body }, state) => {
        const latest = liveVersions(state, subject).at(-1)
        return body.id === latest?.id && body.version === latest?.version
      },
    }
  }

  #change(): Request {
    const { random } = this.#options
    const subject = random.pick([...subjects, partSubject])
    if (random.chance(0.6)) {
      const repeated = random.chance(0.3) ? this.#lastRegistration : undefined
      this.#lastRegistration = repeated ?? this.#registration(subject)
      return this.#lastRegistration
    }
    if (random.chance(0.25)) {
      const [scope, compatibility] = [random.chance(0.3) ? null : subject, random.pick(levels)]
      return {
        line: scope === null ? 'PUT /config' : `PUT /config/${scope}`,
        body: { compatibility },
        isTrue: (_, state) => state.levels.get(scope) === compatibility,
      }
    }
    const isPermanent = random.chance(0.5)
    const version = random.pick(['', '', '/versions/latest', `/versions/${1 + random.below(3)}`])
    return {
      line: `DELETE /subjects/${subject}${version}?permanent=${isPermanent}`,
      isTrue: ({ status, body }, { versions }) => {
        const gone = versions.filter(
          v => v.subject === subject && [body].flat().includes(v.version),
        )
        return status !== 200 || gone.every(({ deleted }) => deleted && !isPermanent)
      },
    }
  }

  #registration(subject: string): Request {
    const { random } = this.#options
    const isPart = subject === partSubject
    const fields = (isPart ? ['p', 'q'] : ['a', 'b', 'c'])
      .filter(name => name === 'p' || random.chance(0.6))
      .map(name => ({ name, type: 'int', ...(random.chance(0.7) && { default: 0 }) }))
    const schema = JSON.stringify({ type: 'record', name: isPart ? 'Part' : 'Whole', fields })
    const part = { name: 'Part', subject: partSubject, version: 1 + random.below(2) }
    const body = { schema, references: !isPart && random.chance(0.2) ? [part] : [] }
    return {
      line: `POST /subjects/${subject}/versions`,
      body,
      isTrue: ({ status, body: { id, version } }, state) =>
        status !== 200 ||
        liveVersions(state, subject).some(
          each => each.id === id && each.version === version && meaningOf(each) === meaningOf(body),
        ),
    }
  }
}
