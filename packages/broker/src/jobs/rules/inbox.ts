// Applies the messages of outboxes, this partition's own included.

import { kinds } from '../state/keys.ts'
import {
  delivered,
  type Message,
  messagesFor,
  type Outgoing,
  post,
  postEnding,
} from '../state/outbox.ts'
import { commitLength, hasRoom, type Store } from '../state/store.ts'
import { quoted } from '../table/core/key-parts.ts'
import { admit } from './admission.ts'
import { addProduced, ownLog } from './arrivals.ts'
import { cancelChild, childEnded, reinvoke, resumeChild } from './children.ts'
import { failDeadlocked, probe } from './deadlocks.ts'
import { dependencyEnded, dependencyRetried } from './dependencies.ts'
import { cancelCopied, dropSignals, signalCopied } from './kept-changes.ts'
import { removedElsewhere } from './kept-removals.ts'
import { resultAsked, resultFreed } from './kept-results.ts'
import { idTakenElsewhere, replaceEarlier } from './reused-ids.ts'
import { schedulerPlaced, tickArrived } from './schedulers.ts'
import { waitForExisting } from './waiters.ts'

/** A source sends its messages in order, and repeats them until it learns that they arrived. */
export function receive(store: Store, source: string, { sequence, message }: Outgoing): void {
  const key = kinds.inbox + quoted(source)
  if (sequence <= (store.rows.read<number>(key) ?? 0)) return
  store.rows.write(key, sequence)
  apply(store, message)
}

/** Returns true if messages may be left. */
export function receiveOwn(store: Store): boolean {
  while (store.meta.outbox > 0) {
    const messages = messagesFor(store, store.address, commitLength)
    if (messages.length === 0) return false
    for (const each of messages) {
      if (!hasRoom(store)) return true
      delivered(store, store.address, each)
      apply(store, each.message)
    }
  }
  return false
}

/** Handles a message whose target does not exist: a job in it counts as dead for the others. */
export function bounce(store: Store, topic: string, text: string): void {
  const message = JSON.parse(text) as Message
  if (message.kind === 'bullmq') store.kind.bounce(store, message.message)
  if (message.kind === 'resumeChild') post(store, message.parent, { ...message, kind: 'reinvoke' })
  if (message.kind === 'resultAsked') resultFreed(store, message)
  if (message.kind !== 'job') return
  const error = `the queue with the topic ${topic} does not exist, or is not a job store`
  postEnding(store, message.job.id, message.links, { state: 'dead', error, deleted: 'now' })
}

function apply(store: Store, text: string): void {
  const message = JSON.parse(text) as Message
  if (message.kind === 'job') admit(store, { job: message.job, links: message.links })
  else if (message.kind === 'arrival') admit(store, message.arrival)
  else if (message.kind === 'waiter') waitForExisting(store, message.id, message.links)
  else if (message.kind === 'bullmq') store.kind.receive(store, message.message)
  else if (message.kind === 'child') childEnded(store, message)
  else if (message.kind === 'cancelChild') cancelChild(store, message)
  else if (message.kind === 'resumeChild') resumeChild(store, message)
  else if (message.kind === 'reinvoke') reinvoke(store, message)
  else if (message.kind === 'probe') probe(store, message)
  else if (message.kind === 'deadlock') failDeadlocked(store, message)
  else if (message.kind === 'retried') dependencyRetried(store, message.id, message.ref)
  else if (message.kind === 'resultAsked') resultAsked(store, message)
  else if (message.kind === 'resultFreed') resultFreed(store, message)
  else if (message.kind === 'produced') addProduced(store, ownLog, message.produced)
  else if (message.kind === 'scheduler') schedulerPlaced(store, message)
  else if (message.kind === 'tick') tickArrived(store, message)
  else if (message.kind === 'keptCancel') cancelCopied(store, message.id, message.at)
  else if (message.kind === 'keptSignal') signalCopied(store, message.id, message.signal)
  else if (message.kind === 'removed') removedElsewhere(store, message.id, message.addedAt)
  else if (message.kind === 'signalled') dropSignals(store, message.id, message.from, message.to)
  else if (message.kind === 'idTaken') idTakenElsewhere(store, message.id, message.at)
  else if (message.kind === 'replace') replaceEarlier(store, message.id, message.at)
  else dependencyEnded(store, message.id, message.ref, message.end)
}
