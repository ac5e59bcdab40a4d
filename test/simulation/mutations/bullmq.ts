// Bugs of BullMQ's backend. Its simulation looks for them, and a seed counts only if the checker of
// the given invariant fails.

import { type BullmqCommand, noToken } from '@klamm/protocol/bullmq'
import { StoreLeader } from '../../../packages/broker/src/jobs/serving/store-leader.ts'
import { kinds } from '../../../packages/broker/src/jobs/state/keys.ts'
import { Rows } from '../../../packages/broker/src/jobs/table/core/rows.ts'
import { Link } from '../../../packages/client/src/bullmq/link.ts'
import { Session } from '../../../packages/client/src/bullmq/session.ts'
import { refuseChildLate } from '../bullmq/late-refusal.ts'
import { scenarioOf } from '../bullmq/scenario.ts'
import { simulateBullmq } from '../bullmq/simulation.ts'
import { Violation } from '../violation.ts'
import { beforeWork, overlooking } from './job-stores.ts'
import { type Mutation, method, type Undo } from './mutation.ts'

function bug(invariant: string, name: string, what: string, apply: () => Undo): Mutation {
  const hunt = async (seed: number): Promise<Error | undefined> => {
    const { failure } = await simulateBullmq(scenarioOf(seed))
    return failure instanceof Violation && failure.invariant === invariant ? failure : undefined
  }
  return { name: `bull-${name}`, what, apply, hunt }
}

function sending(change: (command: BullmqCommand) => BullmqCommand): () => Undo {
  return () =>
    method(Link.prototype, 'command', original => {
      return function (command) {
        return original.call(this, change(command))
      }
    })
}

export const bullmqMutations: readonly Mutation[] = [
  {
    name: 'bull-late-refusal-blocks-parent',
    what: 'a parent waits for good if a child is refused after its siblings have ended',
    apply: () =>
      method(Rows.prototype, 'setFields', original => {
        return function (key, integers, texts, more) {
          const forgetful = texts.map(text => text.replace('EndedChild":true', 'EndedChild":false'))
          original.call(this, key, integers, forgetful, more)
        }
      }),
    async hunt() {
      const [, state] = await refuseChildLate('has completed')
      return state === 'waiting' ? undefined : new Violation('BULL-2', `the parent is ${state}`)
    },
  },
  bug(
    'BULL-1',
    'token-is-not-checked',
    'a worker whose job has stalled can end the attempt of the next one',
    sending(command => ('token' in command ? { ...command, token: noToken } : command)),
  ),
  bug(
    'BULL-1',
    'renewal-is-too-short',
    'a job stalls although its lock was renewed',
    sending(command => (command.do === 'extend' ? { ...command, ms: 1 } : command)),
  ),
  bug('BULL-1', 'sessions-are-ignored', 'a repeated command is applied again', overlooking(/^s/)),
  bug('BULL-1', 'flow-is-not-awaited', 'adding a flow resolves before its children exist', () =>
    method(Session.prototype, 'delivered', () => () => Promise.resolve()),
  ),
  bug(
    'BULL-2',
    'failed-child-is-ignored',
    'a parent starts although a child has failed without a rule for that',
    sending(command => {
      if (command.do !== 'flow') return command
      const nodes = command.nodes.map(({ job: { parent, ...job }, ...node }) => {
        const onFailure = parent?.onFailure ?? 'ignore'
        return { ...node, job: { ...job, parent: parent && { ...parent, onFailure } } }
      })
      return { ...command, nodes }
    }),
  ),
  bug('BULL-2', 'result-is-lost', 'a parent in another queue never learns of a result', () =>
    method(Rows.prototype, 'set', original => {
      return function (key, value) {
        const isMessage = key[0] === kinds.outbox
        original.call(this, key, isMessage ? value.replace('"completed"', '"refused"') : value)
      }
    }),
  ),
  bug('BULL-3', 'events-before-commit', 'a listener gets events that are not replicated yet', () =>
    method(StoreLeader.prototype, 'committed', original => {
      return function (isRead) {
        return isRead ? Promise.resolve() : original.call(this, isRead)
      }
    }),
  ),
  bug('BULL-3', 'listener-repeats-event', 'a listener goes on before its last event', () =>
    method(Link.prototype, 'wait', original => {
      return function (this: Link, wait, waitMs, signal) {
        const earlier = (ms: number) =>
          JSON.parse(JSON.stringify(wait(ms)).replace(/("after":"\d+)-\d*[1-9]"/, '$1-0"'))
        return original.call(this, earlier, waitMs, signal) as never
      }
    }),
  ),
  bug(
    'BULL-3',
    'count-drifts',
    'the count of failed jobs stays when one is retried or removed',
    beforeWork(({ meta: { counts, totals } }) => {
      counts.dead = totals.dead
    }),
  ),
]
